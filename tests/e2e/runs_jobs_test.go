package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// A batchWorker is a subscriber that answers its messages in a random order, and in various ways.
type batchWorker struct {
	*Peer
	source   string
	received uint32
	held     map[uint32]int // the number of each unsettled message, by delivery-id
}

// A batchTrial follows a batch of events that go to several subscriptions.
type batchTrial struct {
	*network
	random   *rand.Rand
	workers  []*batchWorker
	answered []map[string]bool // for each event, the sources that have finished it
	released []bool
	rejected []bool
	outcomes []string
	hasNamed bool // the publisher waits for a named subscription, and so hears no live subscriber's rejection
}

func isNamed(source string) bool { return strings.HasPrefix(source, "$share/") }

// step has a worker take its messages and answer some of them.
func (b *batchTrial) step(w *batchWorker) {
	for _, f := range w.All("transfer") {
		m, err := messaging.DecodeMessage(f.Payload)
		if err != nil {
			b.T.Fatal(err)
		}
		w.held[w.received], _ = strconv.Atoi(fmt.Sprint(m.Body))
		w.received++
	}
	for id := range w.received {
		event, isHeld := w.held[id]
		if !isHeld || b.random.IntN(3) == 0 {
			continue
		}
		delete(w.held, id)
		state, settled := messaging.Accepted, true
		switch k := b.random.IntN(12); {
		case k == 0:
			state = messaging.Rejected(nil)
			b.rejected[event] = b.rejected[event] || isNamed(w.source) || !b.hasNamed
		case k == 1 && !b.released[event]:
			state, b.released[event] = messaging.Released, true
		case k == 2:
			settled = false
		}
		if state.Kind != messaging.StateReleased {
			b.answered[event][w.source] = true
		}
		w.Write(Disposition(amqp.RoleReceiver, id, id, settled, state))
		if !settled {
			w.Write(Disposition(amqp.RoleReceiver, id, id, true, state))
		}
	}
	w.Write(Flow(0, w.received, 1+b.random.Uint32N(20)))
}

// hear notes the publisher's outcomes, and checks that none comes before all subscriptions have finished its event.
func (b *batchTrial) hear(publisher *Peer, subscriptions int) {
	for _, f := range publisher.All("disposition") {
		m := dispositionText.FindStringSubmatch(f.Text)
		first, _ := strconv.Atoi(m[1])
		last, _ := strconv.Atoi(m[2])
		for id := first; id <= max(first, last); id++ {
			if b.outcomes[id] = m[3]; len(b.answered[id]) < subscriptions {
				b.T.Fatalf("event %d is %s, but only %v have finished it", id, m[3], b.answered[id])
			}
		}
	}
}

// Each event of a batch gets the outcome of its own jobs, even if the publisher settles other events first.
func TestRuns_JobsOfABatchHaveTheirOwnOutcomes(t *testing.T) {
	const events, settledFirst, settledLast = 40, 10, 14
	for seed, c := range []struct {
		target  string
		sources []string
	}{
		{"", []string{"$share/a/t/#", "$share/b/t/#"}},
		{"t/x", []string{"$share/a/t/#", "$share/b/t/#", "$share/c/t/x"}},
		{"t/x", []string{"$share/a/t/#", "$share/b/t/#", "t/x"}},
		{"", []string{"$share/a/t/#", "t/x"}},
		{"t/x", []string{"t/x", "amqp:/t/x"}}, // two live subscribers of one address
	} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			ways(t, topicOptions, func(n *network, from, to *bubble.Router) {
				b := &batchTrial{
					network: n, random: rand.New(rand.NewPCG(uint64(seed), 0)), hasNamed: slices.ContainsFunc(c.sources, isNamed),
					released: make([]bool, events), rejected: make([]bool, events), outcomes: make([]string, events),
				}
				for i, source := range append([]string{c.sources[0]}, c.sources...) {
					b.workers = append(b.workers, &batchWorker{Peer: to.Receiver(fmt.Sprint("worker", i), source, 7), source: source, held: map[uint32]int{}})
				}
				n.Settle()
				publisher := from.Sender("publisher", c.target)
				n.Soon()
				var batch []any
				for id := range uint32(events) {
					topic := fmt.Sprint("t/", id%3)
					if slices.Contains(c.sources, "t/x") {
						topic = "t/x"
					}
					m := &messaging.Message{Properties: &messaging.Properties{To: topic}, Body: fmt.Sprint(id)}
					batch = append(batch, With(Transfer(0, id), encoded(t, m)))
					b.answered = append(b.answered, map[string]bool{})
				}
				publisher.Write(batch...)
				n.Soon()
				publisher.Write(Disposition(amqp.RoleSender, settledFirst, settledLast, true, messaging.DeliveryState{}))
				b.workers[0].Drop() // its jobs go to the other worker of its subscription
				for range 30 {
					for _, w := range b.workers[1:] {
						b.step(w)
						n.Soon()
						b.hear(publisher, len(c.sources))
					}
				}
				for id, got := range b.outcomes {
					want := map[bool]string{false: "accepted", true: "rejected"}[b.rejected[id]]
					if id >= settledFirst && id <= settledLast {
						want = ""
					} else if len(b.answered[id]) < len(c.sources) {
						n.T.Errorf("event %d has reached only %v", id, b.answered[id])
					}
					if got != want {
						n.T.Errorf("event %d has the outcome %q, want %q", id, got, want)
					}
				}
			})
		})
	}
}
