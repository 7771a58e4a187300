package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// waits says what the links of a router wait for, and for whom.
func waits(r *bubble.Router) string {
	synctest.Wait()
	var rows []string
	for _, id := range r.Inside().Links() {
		if l, ok := r.Inside().Link(id); ok && l.WaitsFor != "" {
			dir := "out"
			if l.In {
				dir = "in"
			}
			rows = append(rows, fmt.Sprintf("%s: %s of %s", dir, l.WaitsFor, strings.Join(l.WaitsForPeer, ", ")))
		}
	}
	slices.Sort(rows)
	return strings.Join(slices.Compact(rows), "; ")
}

// What a link waits for, and the one that is named, is the cause: from router to router,
// as far as the receiver.
func TestWaits(t *testing.T) {
	for name, c := range map[string]struct {
		credit   uint32 // of the receiver at C
		messages uint32 // sent at A
		nearby   bool   // a receiver at A has used up its credit
		busy     time.Duration
		want     map[string]string
	}{
		"a receiver does not settle": {credit: 10, messages: 1, want: map[string]string{
			"A": "in: router of router C; out: router of router B",
			"B": "out: router of router C",
			"C": "out: outcome of receiver",
		}},
		"a receiver gives no credit": {credit: 0, messages: 2, want: map[string]string{
			"A": "in: credit of router C; out: router of router B",
			"B": "out: router of router C",
			"C": "out: credit of receiver",
		}},
		"all receivers are busy": {credit: 1, messages: 20, nearby: true, busy: 6 * time.Second, want: map[string]string{
			"A": "in: credit of nearby, router C; out: credit of nearby",
			"C": "out: credit of receiver",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
				a := m.Router("A")
				workers := []*amqptest.Peer{m.Router("C").Receiver("receiver", "q", c.credit)}
				if c.nearby {
					workers = append(workers, a.Receiver("nearby", "q", 1))
				}
				m.Soon()
				out := a.Sender("sender", "q")
				for i := range c.messages {
					out.Write(amqptest.With(amqptest.Transfer(0, i), amqptest.Text("m")))
					out.WantAnything()
				}
				if c.busy == 0 {
					time.Sleep(11 * time.Second)
				} else {
					for i := range uint32(2) {
						time.Sleep(c.busy)
						for _, w := range workers {
							w.Write(amqptest.Settle(i, messaging.Accepted))
							w.Write(amqptest.Flow(0, i+1, 1))
						}
					}
				}
				for id, want := range c.want {
					if got := waits(m.Router(id)); got != want {
						t.Errorf("%s:\n got %s\nwant %s", id, got, want)
					}
				}
				for _, p := range append(workers, out) {
					p.Drop()
				}
				m.Settle()
			})
		})
	}
}
