package e2e

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Frames mean the same, however many come in one read. Most of those here are messages that begin alike, which the router
// takes in one step when it can.
func TestReads_OneOrMany(t *testing.T) {
	const first = 1000 // from 256 on, delivery-ids take four bytes
	row := func(make func(handle, id uint32) *frames.Transfer, handle, from, to uint32) (list []any) {
		for id := from; id < to; id++ {
			list = append(list, With(make(handle, first+id), Text(strings.Repeat("m", int(id)))))
		}
		return list
	}
	large := With(Transfer(0, first+20), Text(strings.Repeat("l", 5000)))
	other := With(Transfer(0, first+20), append([]byte{0, 0x53, 0x70, 0x45}, Text("with a header")...))
	for name, list := range map[string][]any{
		"a row":                           row(Transfer, 0, 0, 100),
		"settled":                         row(Settled, 0, 0, 100),
		"settled behind unsettled":        append(row(Transfer, 0, 0, 20), row(Settled, 0, 20, 40)...),
		"of two links":                    append(append(row(Transfer, 0, 0, 20), row(Transfer, 1, 20, 40)...), row(Transfer, 0, 40, 60)...),
		"of two sessions":                 slices.Concat(row(Transfer, 0, 0, 20), []any{With(Transfer(0, first+20), Text("s")).On(1)}, row(Transfer, 0, 20, 40)),
		"a large one":                     slices.Concat(row(Transfer, 0, 0, 20), []any{large}, row(Transfer, 0, 21, 40)),
		"one that begins in another way":  slices.Concat(row(Transfer, 0, 0, 20), []any{other}, row(Transfer, 0, 21, 40)),
		"one in two frames":               slices.Concat(row(Transfer, 0, 0, 20), []any{With(More(Transfer(0, first+20)), Text("mm")[:5]), With(Next(0), Text("mm")[5:])}, row(Transfer, 0, 21, 40)),
		"one without payload":             slices.Concat(row(Transfer, 0, 0, 20), []any{Transfer(0, first+20)}, row(Transfer, 0, 21, 40)),
		"settled by their sender":         append(row(Transfer, 0, 0, 40), Disposition(amqp.RoleSender, first+10, first+30, true, messaging.Accepted)),
		"a delivery-id left out":          append(row(Transfer, 0, 0, 20), row(Transfer, 0, 21, 40)...),
		"a delivery-id left out, settled": append(row(Settled, 0, 0, 20), row(Settled, 0, 21, 40)...),
		"a delivery-id twice":             append(row(Transfer, 0, 0, 20), row(Transfer, 0, 19, 40)...),
		"a handle without a link":         append(row(Transfer, 0, 0, 20), row(Transfer, 7, 20, 40)...),
		"more than the credit":            row(Transfer, 0, 0, 700),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var seen [2][]string // messages, and how links, sessions and the connection ended
				for i := range seen {
					r := bubble.New(t, bubble.Options{Limits: config.Limits{LinkCapacity: 251}}) // configured, so that it bounds the unsettled
					to := r.Receiver("to", "q", 1000)
					from := r.Sender("from", "q")
					from.Attach(Sending("second", 1, "q"))
					from.Write(On(1, Begin()))
					from.Write(On(1, Sending("third", 0, "q")))
					from.Write(With(Transfer(0, first-2), Text("shows its size")), With(Transfer(1, first-1), Text("likewise")))
					to.Want("the first", "transfer")
					to.Want("the second", "transfer")
					from.WantAnything()
					if i == 0 {
						from.Write(list...)
					} else {
						for _, f := range list {
							from.Write(f)
							synctest.Wait()
						}
					}
					for _, f := range to.All("transfer") {
						seen[i] = append(seen[i], string(f.Payload))
					}
					to.Write(Disposition(amqp.RoleReceiver, 0, 1000, true, messaging.Accepted))
					for _, kind := range []string{"detach", "end", "close"} {
						for _, f := range from.All(kind) {
							seen[i] = append(seen[i], f.Text)
						}
					}
					slices.Sort(seen[i])
				}
				if !slices.Equal(seen[0], seen[1]) || len(seen[0]) < 20 {
					t.Errorf("in one read:\n%q\none by one:\n%q", seen[0], seen[1])
				}
			})
		})
	}
}

// A peer that sends more than the window in one go has what fits into it forwarded.
func TestReads_BeyondTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxSessionFrames: 20}})
		to := r.Receiver("to", "q", 1000)
		from := r.Sender("from", "q")
		from.Write(With(Transfer(0, 999), Text("shows its size")))
		to.Want("it is there", "transfer")
		to.Write(Accept(0))
		from.WantAnything()
		window := from.Window(0)
		var list []any
		for id := range uint32(window + 10) {
			list = append(list, With(Transfer(0, 1000+id), Text("m")))
		}
		from.Write(list...)
		from.Until("§2.8.17", "end ~condition=amqp:session:window-violation")
		if n := len(to.All("transfer")); n != int(window) {
			t.Errorf("%d messages were forwarded, and the window was %d", n, window)
		}
	})
}
