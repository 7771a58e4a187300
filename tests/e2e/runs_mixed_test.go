package e2e

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// mixedMessages returns messages whose headers, annotations and addresses differ.
func mixedMessages(t *testing.T, seed uint64, n int, addresses []string) (list [][]byte) {
	random := rand.New(rand.NewPCG(seed, 0))
	var header *messaging.Header
	for i := range n {
		if random.IntN(15) == 0 {
			header = &messaging.Header{HasTTL: true, TTL: 60_000 + random.Uint32N(2)}
		}
		to := addresses[random.IntN(len(addresses))]
		m := &messaging.Message{Header: header, Properties: &messaging.Properties{To: to}, Body: fmt.Sprint(i)}
		for k := range random.IntN(3) {
			value := strings.Repeat("v", []int{0, 0, 7, 150, 300}[random.IntN(5)]) + fmt.Sprint(i)
			m.MessageAnnotations = append(m.MessageAnnotations, encoding.MapEntry{Key: amqp.Symbol(fmt.Sprint("x-opt-", k)), Value: value})
		}
		if random.IntN(10) == 0 {
			m.MessageAnnotations = append(m.MessageAnnotations, encoding.MapEntry{Key: amqp.Symbol("x-opt-qd.to"), Value: "b"})
		}
		if i%17 == 16 {
			m.MessageAnnotations = append(m.MessageAnnotations, encoding.MapEntry{Key: topicAnnotation, Value: "forged"})
		}
		list = append(list, encoded(t, m))
	}
	return list
}

var dispositionText = regexp.MustCompile(`first=(\d+)(?: last=(\d+))?.* state=(\w+)`)

// forwardMixed sends messages, perWrite at a time. It returns what the receivers got, then each outcome.
func forwardMixed(n *network, from, to *bubble.Router, target string, sources []string, settled bool, messages [][]byte, perWrite int) (seen []string) {
	var receivers []*Peer
	for _, source := range sources {
		receivers = append(receivers, to.Receiver(source, source, 1000))
	}
	n.Settle()
	out := from.Sender("out", target)
	n.Soon()
	var items []any
	for id, m := range messages {
		f := Transfer(0, uint32(id))
		if settled {
			f = Settled(0, uint32(id))
		}
		if items = append(items, With(f, m)); len(items) == perWrite {
			out.Write(items...)
			synctest.Wait()
			items = nil
		}
	}
	n.Soon()
	states := []messaging.DeliveryState{messaging.Accepted, messaging.Accepted, messaging.Released, messaging.Modified(true, false, nil)}
	for i, in := range receivers {
		for id, f := range in.All("transfer") {
			// The remaining ttl depends on how long the message has waited for credit.
			env, _ := messaging.Scan(f.Payload, messaging.SectionHeader)
			seen = append(seen, fmt.Sprintf("receiver %d: header of %d bytes, %q", i, env.Header.Len(), f.Payload[env.Header.End:]))
			state := states[id%len(states)]
			if strings.HasPrefix(sources[i], "$share/") { // which would try again otherwise
				state = messaging.Accepted
			} else if strings.HasPrefix(sources[i], "t/") && state.Kind != messaging.StateAccepted { // and so would a topic
				state = []messaging.DeliveryState{messaging.Rejected(nil), messaging.Modified(true, true, nil)}[id%2]
			}
			if !settled {
				in.Write(Disposition(amqp.RoleReceiver, uint32(id), uint32(id), true, state))
			}
		}
	}
	n.Soon()
	outcomes := make([]string, len(messages))
	for _, f := range out.All("disposition") {
		m := dispositionText.FindStringSubmatch(f.Text)
		first, _ := strconv.Atoi(m[1])
		last, _ := strconv.Atoi(m[2])
		for id := first; id <= max(first, last); id++ {
			outcomes[id] += m[3]
		}
	}
	for id, outcome := range outcomes {
		if (outcome == "") != settled {
			n.T.Errorf("message %d has the outcome %q", id, outcome)
		}
	}
	for _, p := range append(receivers, out) {
		p.Drop()
	}
	n.Settle()
	return append(seen, outcomes...)
}

func TestRuns_DeliverTheSameAsSingleMessages(t *testing.T) {
	slow.Test(t)
	const count = 60
	queues := []string{"a", "a", "amqp:/a", "b", "b", "b", "nobody", ""}
	topics := []string{"t/x/1", "t/x/2", "t/x/3", "amqp:/t/x/1", "t/x/" + strings.Repeat("long", 70), "t/y/1", "t/nobody"}
	for name, c := range map[string]struct {
		target             string
		addresses, sources []string
	}{
		"named":     {"a", queues, []string{"a", "b"}},
		"anonymous": {"", queues, []string{"a", "b"}},
		"wildcards": {"", topics, []string{"t/x/*", "t/y/*", "t/x/3"}},
		"overlap":   {"", topics, []string{"t/x/*", "$share/g/t/*/*"}},
		"shares":    {"", topics, []string{"$share/f/t/x/*", "$share/g/t/*/*"}},
		"with live": {"", topics, []string{"t/x/3", "$share/g/t/*/*"}},
		"one topic": {"t/x/1", topics, []string{"t/x/1", "$share/f/t/x/*", "$share/g/t/*/*"}},
	} {
		for seed := range uint64(4) {
			settled := seed%2 == 0
			t.Run(fmt.Sprintf("%s,seed=%d,settled=%t", name, seed, settled), func(t *testing.T) {
				messages := mixedMessages(t, seed, count, c.addresses)
				ways(t, topicOptions, func(n *network, from, to *bubble.Router) {
					single := forwardMixed(n, from, to, c.target, c.sources, settled, messages, 1)
					batched := forwardMixed(n, from, to, c.target, c.sources, settled, messages, count)
					if len(batched) != len(single) || len(single)-count < count/2 {
						n.T.Fatalf("%d messages arrived batched, and %d singly", len(batched)-count, len(single)-count)
					}
					for i := range single {
						if batched[i] != single[i] {
							n.T.Fatalf("%d: batched %s\nsingly %s", i, batched[i], single[i])
						}
					}
				})
			})
		}
	}
}
