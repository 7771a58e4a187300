package links

import (
	"fmt"
	"testing"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/settle"
)

var text = peer.Message(make([]byte, 1000))

// What brings a copy into a state. Its message goes on unless it has been sent.
var copyWays = map[copyState]func(x *crossing){
	copyBound: func(x *crossing) { x.from.write(peer.With(peer.More(peer.Transfer(0, 0)), text[:500])) },
	copyBegun: func(x *crossing) {
		x.from.write(peer.With(peer.More(peer.Transfer(0, 0)), text[:500]))
		x.window(1)
	},
	copyBegunSettled: func(x *crossing) {
		x.from.write(peer.With(peer.More(peer.Settled(0, 0)), text[:500]))
		x.window(1)
	},
	copyCut: func(x *crossing) {
		x.from.write(peer.With(peer.More(peer.Transfer(0, 0)), text[:500]))
		x.window(1)
		x.to.write(peer.Settle(0, messaging.Released))
	},
	copySent: func(x *crossing) {
		x.from.write(peer.With(peer.Transfer(0, 0), text))
		x.window(1)
	},
	copyOver: func(x *crossing) {
		x.from.write(peer.With(peer.Transfer(0, 0), text))
		x.window(1)
		x.c.d.retain(1) // so that the copy is not used again
		x.to.write(peer.Accept(0))
	},
}

// What makes an event happen.
var copyCauses = map[copyEvent]func(x *crossing){
	wroteFirst: func(x *crossing) { x.window(1) },
	wroteFirstSettled: func(x *crossing) {
		x.from.write(peer.Disposition(amqp.RoleSender, 0, 0, true, messaging.DeliveryState{}))
		x.window(1)
	},
	wroteLast: func(x *crossing) {
		x.from.write(peer.With(peer.Next(0), text[500:]))
		x.window(2)
	},
	receiverSettled: func(x *crossing) {
		if x.c.state == copyBegunSettled { // the message has grown beyond what the receiver takes
			x.out.most = 100
			x.out.tooLarge(x.c)
			return
		}
		x.to.write(peer.Accept(0))
	},
	senderSettled: func(x *crossing) {
		if x.c.d.Settled() { // the news was under way
			x.c.d.retain(1)
			x.c.HandlePost(&transport.Post{})
			return
		}
		x.from.write(peer.Disposition(amqp.RoleSender, 0, 0, true, messaging.DeliveryState{}))
	},
	senderAborted: func(x *crossing) {
		x.from.write(peer.Abort(0))
		x.window(2)
	},
	linkGone:     func(x *crossing) { x.to.write(peer.Detach(0, false)) },
	receiverLost: func(x *crossing) { x.to.write(peer.Detach(0, true)) },
	retried: func(x *crossing) {
		if x.c.state == copyBegun { // the next router returns a stream
			x.to.write(peer.Settle(0, messaging.Released))
			return
		}
		x.to.write(peer.Detach(0, true))
	},
	returned: func(x *crossing) { x.to.write(peer.Flow(0, 0, 0)) },
	dropped: func(x *crossing) {
		x.from.write(peer.Abort(0))
		x.window(1)
	},
	forgotten: func(x *crossing) { x.c.Forget(x.from.conn, messaging.Released) },
	replaced: func(x *crossing) {
		x.out.outlet.Replace(x.c, x.from.conn).Forget(x.from.conn, messaging.Released)
	},
}

// Each cell of the table of copies: what can happen in a state leads to the next one,
// and whatever happens, all that the copy has taken is given back in the end. What
// cannot happen is a bug.
func TestCopyStates(t *testing.T) {
	for s := copyBound; s <= copyOver; s++ {
		for e := range retried + 1 {
			t.Run(fmt.Sprintf("%v/%v", s, e), func(t *testing.T) {
				next := copyStates[s][e]
				if next == copyNever {
					forbiddenForCopy(t, s, e)
					return
				}
				x := cross(t, func(x *crossing, a *frames.Attach) {
					if e == retried {
						x.keep = settle.KeepForLoss
					}
					x.multiple = e == forgotten || e == replaced
					if s == copyBegunSettled && e == retried { // its sender waits for an outcome all the same
						a.SenderSettleMode = amqp.SenderSettleSettled
					}
				})
				x.out.reports = s == copyBegun && e == retried
				copyWays[s](x)
				c := x.c
				if c.state != s {
					t.Fatalf("it begins as %v", c.state)
				}
				c.d.retain(1) // so that the copy is not used again
				copyCauses[e](x)
				if c.state != next {
					t.Errorf("got %v, want %v", c.state, next)
				}
				c.d.Release()
				if s == copyOver {
					c.d.Release()
				}
				x.end()
			})
		}
	}
}

// An address replaces a copy under its own lock. It must not be told then that there
// is room, for it would wait for itself.
func TestReplace_TellsNothing(t *testing.T) {
	x := cross(t, func(x *crossing, _ *frames.Attach) { x.multiple = true })
	x.from.write(peer.With(peer.Transfer(0, 0), text))
	o := x.out.outlet
	o.account.budget.High, o.account.budget.Low = 100, 50
	o.pending.Add(1) // a link with nothing to send has room for a copy that waits
	if !o.AwaitRoom() {
		t.Fatal("there is room above the high mark")
	}
	o.pending.Add(-1)
	n := o.Replace(x.c, x.from.conn)
	if x.rooms != 0 {
		t.Error("the address was told of room")
	}
	n.Forget(x.from.conn, messaging.Released)
	x.end()
}

// Likewise for what a delivery is to its sender.
func TestDeliveryStates(t *testing.T) {
	told := func(x *crossing) { x.to.write(peer.Disposition(amqp.RoleReceiver, 0, 0, false, messaging.Accepted)) }
	settles := func(x *crossing) { x.to.write(peer.Accept(0)) }
	ways := map[deliveryState]func(x *crossing){
		deliveryUnsettled: func(*crossing) {},
		deliveryTold:      told,
		deliveryDue:       settles,
	}
	causes := map[deliveryEvent]func(x *crossing){
		outcomeTold:    told,
		outcomeSettled: settles,
		outcomeEarly:   settles,
		allArrived:     func(x *crossing) { x.from.write(peer.With(peer.Next(0), text[500:])) },
		settledBySender: func(x *crossing) {
			x.from.write(peer.Disposition(amqp.RoleSender, 0, 0, true, messaging.DeliveryState{}))
		},
		abortedBySender: func(x *crossing) { x.from.write(peer.Abort(0)) },
		senderGone:      func(x *crossing) { x.from.write(peer.Detach(0, true)) },
		scattered: func(x *crossing) {
			for d := x.run; d.Remaining() > 0; {
				x.back = append(x.back, d.NextMessage(x.from.conn))
			}
			x.run.Release()
		},
	}
	for s := deliveryUnsettled; s <= deliverySettled; s++ {
		for e := range deliveryEvents {
			t.Run(fmt.Sprintf("%v/%v", s, e), func(t *testing.T) {
				next := deliveryStates[s][e]
				if next == deliveryNever {
					forbiddenForDelivery(t, s, e)
					return
				}
				x := cross(t, func(x *crossing, _ *frames.Attach) {
					// Only a sluice router is told an outcome before its last transfer.
					x.sender.Router = s != deliveryDue && e == outcomeSettled
				})
				var d *Delivery
				if e == scattered {
					x.waits = true
					x.from.write(peer.With(peer.Transfer(0, 0), text))
					x.back = append(x.back, x.run)
					x.from.write(peer.With(peer.Transfer(0, 1), text), peer.With(peer.Transfer(0, 2), text))
					d = x.run
				} else {
					x.from.write(peer.With(peer.More(peer.Transfer(0, 0)), text[:500]))
					x.window(2)
					d = x.c.d
				}
				ways[s](x)
				if got := deliveryState(d.state.Load()); got != s {
					t.Fatalf("it begins as %v", got)
				}
				d.retain(1)
				causes[e](x)
				if got := deliveryState(d.state.Load()); got != next {
					t.Errorf("got %v, want %v", got, next)
				}
				d.Release()
				x.end()
			})
		}
	}
}
