package e2e

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// The messages of two addresses alternate in the queue of one link, and more wait at the addresses.
func TestSharedLink_KeepsOrderWhenCreditIsTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const senders, each = 16, 200
		r := interior(t, bubble.Options{Addresses: []config.Address{{Pattern: "#", Distribution: config.Multicast}}})
		p := neighbor(t, r, "M0r")
		var out []*Peer
		for i := range senders {
			out = append(out, r.Sender(fmt.Sprint("out", i), []string{"q", "r"}[i%2]))
		}
		for n := range uint32(each) {
			for i, s := range out {
				s.Write(With(Settled(0, n), Text(fmt.Sprintf("message %d %d.", i, n))))
				synctest.Wait()
			}
		}

		var next [senders]int
		var last frames.Transfer
		var channel uint16
		var count uint32
		receive := func() {
			for _, f := range p.All("transfer") {
				_, text, found := bytes.Cut(f.Payload, []byte("message "))
				if !found {
					continue
				}
				var i, n int
				if _, err := fmt.Sscanf(string(text), "%d %d.", &i, &n); err != nil || n != next[i] {
					t.Fatalf("got %q, want number %d of its sender", text, next[i])
				}
				f.Decode(&last)
				channel = f.Channel
				next[i]++
				count++
			}
		}
		receive()
		p.Write(On(channel, Flow(last.Handle, count, 20)))
		receive()
		p.Write(On(channel, Flow(last.Handle, count, 2)), On(channel, Flow(last.Handle, count, 1)))
		synctest.Wait()
		p.Write(On(channel, Flow(last.Handle, count, senders*each)))
		receive()
		if count != senders*each {
			t.Errorf("got %v, want %d from each sender", next, each)
		}
	})
}
