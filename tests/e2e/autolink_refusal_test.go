package e2e

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A strictBroker serves one outgoing auto-link as RabbitMQ does: it confirms messages a moment after it has
// stored them, and ends the link for one that contains REFUSE.
type strictBroker struct {
	*amqptest.Peer
	endSession bool // and not only the link
	rabbit     bool // it ignores the aborted flag
	stored     [][]byte
	attaches   int

	channel     uint16
	attached    bool
	ending      map[uint16]bool
	id, count   uint32
	partial     []byte
	unconfirmed []uint32
}

var errRefused = &amqp.Error{Condition: amqp.CondUnauthorizedAccess, Description: "not-this-one"}

// serve answers for a time.
func (b *strictBroker) serve(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		synctest.Wait()
		for _, f := range b.All("") {
			b.handle(f)
		}
		for _, id := range b.unconfirmed {
			b.Write(amqptest.On(b.channel, amqptest.Accept(id)))
		}
		if b.unconfirmed = nil; b.attached {
			b.Write(amqptest.On(b.channel, amqptest.Flow(0, b.count, 20)))
		}
	}
}

func (b *strictBroker) handle(f amqptest.Frame) {
	switch strings.Fields(f.Text + " -")[1] {
	case "begin":
		b.Write(beginAnswer(f.Channel))
	case "attach":
		var a frames.Attach
		f.Decode(&a)
		a.Role = amqp.RoleReceiver
		b.Write(amqptest.On(f.Channel, &a))
		b.channel, b.attached, b.count, b.partial = f.Channel, true, 0, nil
		b.attaches++
	case "end":
		if !b.ending[f.Channel] {
			b.Write(amqptest.On(f.Channel, &frames.End{}))
		}
		b.attached, b.unconfirmed, b.ending[f.Channel] = false, nil, false
	case "transfer":
		if b.attached {
			b.transfer(f)
		}
	}
}

func (b *strictBroker) transfer(f amqptest.Frame) {
	var t frames.Transfer
	if f.Decode(&t); t.Settled {
		b.T.Errorf("settled: %s", f.Text)
	}
	if t.HasDeliveryID {
		b.id = uint32(t.DeliveryID)
		b.count++
	}
	switch b.partial = append(b.partial, f.Payload...); {
	case t.Aborted && !b.rabbit:
	case t.More:
		return
	case bytes.Contains(b.partial, []byte("REFUSE")):
		b.end(errRefused)
	default:
		b.stored, b.unconfirmed = append(b.stored, b.partial), append(b.unconfirmed, b.id)
	}
	b.partial = nil
}

func (b *strictBroker) end(err *amqp.Error) {
	if b.attached, b.unconfirmed, b.ending[b.channel] = false, nil, b.endSession; b.endSession {
		b.Write(amqptest.On(b.channel, &frames.End{Error: err}))
	} else {
		b.Write(amqptest.On(b.channel, &frames.Detach{Closed: true, Error: err}))
	}
}

func (b *strictBroker) want(messages ...[]byte) {
	b.T.Helper()
	if !slices.EqualFunc(b.stored, messages, bytes.Equal) {
		b.T.Errorf("the broker has %.20q, want %.20q", b.stored, messages)
	}
}

// A refusalRig has two senders to the broker, which is at the router far.
type refusalRig struct {
	*strictBroker
	far       *bubble.Router
	good, bad *amqptest.Peer
}

// withStrictBroker runs a test for each kind of path, broker and address.
func withStrictBroker(t *testing.T, test func(*testing.T, refusalRig)) {
	for _, path := range []string{"router", "multicast", "from an edge", "to an edge"} {
		for _, rabbit := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/rabbit=%t", path, rabbit), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, newRefusalRig(t, path, rabbit)) })
			})
		}
	}
}

func newRefusalRig(t *testing.T, path string, rabbit bool) refusalRig {
	o := bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}}}
	if path == "multicast" {
		o.Addresses = []config.Address{bubble.Address()}
		o.Addresses[0].Prefix, o.Addresses[0].Distribution = "q", config.Multicast
	}
	var near, far *bubble.Router
	if strings.HasSuffix(path, "edge") {
		m := bubble.NewMesh(t, o, "A", "B").Line()
		near, far = m.AddEdge(o, "E"), m.Router("B")
		near.Join(m.Router("A"))
		if m.Settle(); path == "to an edge" {
			near, far = far, near
		}
	} else {
		near = bubble.New(t, o)
		far = near
	}
	b := &strictBroker{Peer: far.DialBroker(), endSession: rabbit, rabbit: rabbit, ending: map[uint16]bool{}}
	open := amqptest.Open("broker")
	if rabbit {
		open.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "RabbitMQ"}})
	}
	b.Handshake(open)
	b.serve(20 * time.Millisecond)
	time.Sleep(2 * time.Second)
	r := refusalRig{b, far, near.Sender("good", "q"), near.Sender("bad", "q")}
	b.serve(100 * time.Millisecond)
	return r
}

// sendNow sends a message, and lets it get as far as it can.
func sendNow(p *amqptest.Peer, t *frames.Transfer, message []byte) {
	p.Stream(t, message, 8000)
	time.Sleep(time.Millisecond)
}

func forgedMessage() []byte {
	return append((&messaging.Properties{UserID: []byte("REFUSE")}).Append(nil), amqptest.Text("m")...)
}

// The refused message is found among those in flight, and the others are sent again in order.
func TestAutoLink_RefusedMessage(t *testing.T) {
	withStrictBroker(t, func(t *testing.T, r refusalRig) {
		before, after, large := amqptest.Text("before"), amqptest.Text("after"), amqptest.Message(make([]byte, 200<<10))
		sendNow(r.good, amqptest.Transfer(0, 0), before)
		sendNow(r.bad, amqptest.Transfer(0, 0), amqptest.Text("REFUSE"))
		sendNow(r.good, amqptest.Settled(0, 1), after)
		r.good.Write(amqptest.With(amqptest.More(amqptest.Transfer(0, 2)), large[:8]))
		for part := range slices.Chunk(large[8:], 8000) {
			r.good.Write(amqptest.With(amqptest.More(amqptest.Next(0)), part))
		}
		r.serve(200 * time.Millisecond)
		r.good.Write(amqptest.Next(0))
		r.serve(100 * time.Millisecond)
		r.bad.Until("", "disposition first=0 settled ~rejected ~not-this-one")
		r.good.Until("", "disposition first=0 settled state=accepted")
		r.good.Until("", "disposition first=2 settled state=accepted")
		sendNow(r.bad, amqptest.Transfer(0, 1), after)
		r.serve(200 * time.Millisecond)
		r.bad.Until("the sender is not banned", "disposition first=1 settled state=accepted")
		r.want(before, before, after, large, after)
	})
}

// A refusal that can be foreseen causes no duplicates, and others overtake the messages like it.
func TestAutoLink_RepeatedRefusals(t *testing.T) {
	withStrictBroker(t, func(t *testing.T, r refusalRig) {
		var want [][]byte
		for i := range uint32(60) {
			want = append(want, amqptest.Text(fmt.Sprint(i)))
			sendNow(r.good, amqptest.Settled(0, i), want[i])
			sendNow(r.bad, amqptest.Transfer(0, i), forgedMessage())
		}
		r.serve(300 * time.Millisecond)
		r.want(want...)
		r.serve(7 * time.Second)
		if n := len(r.bad.All("disposition settled ~rejected ~not-this-one")); n != 60 {
			t.Errorf("%d of 60 were rejected", n)
		}
	})
}

// A message that is too large for the journal neither suffers for another, nor makes others suffer.
func TestAutoLink_LargeMessages(t *testing.T) {
	withStrictBroker(t, func(t *testing.T, r refusalRig) {
		large := amqptest.Message(make([]byte, 1200<<10))
		sendNow(r.bad, amqptest.Transfer(0, 0), amqptest.Text("REFUSE"))
		sendNow(r.good, amqptest.Settled(0, 0), large)
		r.serve(500 * time.Millisecond)
		sendNow(r.bad, amqptest.Transfer(0, 1), amqptest.Message(bytes.Repeat([]byte("REFUSE"), 200<<10)))
		sendNow(r.good, amqptest.Settled(0, 1), amqptest.Text("small"))
		r.serve(500 * time.Millisecond)
		r.bad.Until("", "disposition first=1 settled ~rejected")
		r.want(large, amqptest.Text("small"))
	})
}

// An abort costs no other message, and the link only if the broker does not understand it.
func TestAutoLink_Abort(t *testing.T) {
	bubble.StreamAll(t)
	withStrictBroker(t, func(t *testing.T, r refusalRig) {
		sendNow(r.good, amqptest.Settled(0, 0), amqptest.Text("before"))
		r.bad.Write(amqptest.With(amqptest.More(amqptest.Transfer(0, 0)), amqptest.Message(make([]byte, 1<<20))[:8]))
		for range 20 {
			r.bad.Write(amqptest.With(amqptest.More(amqptest.Next(0)), make([]byte, 8000)))
		}
		time.Sleep(100 * time.Millisecond)
		r.bad.Drop()
		sendNow(r.good, amqptest.Settled(0, 1), amqptest.Text("after"))
		r.serve(100 * time.Millisecond)
		r.want(amqptest.Text("before"), amqptest.Text("after"))
		if replaced := r.attaches > 1; replaced != r.rabbit {
			t.Errorf("%d attaches", r.attaches)
		}
	})
}

// When the link ends for another reason, nobody is blamed, and what has not been sent takes the next link.
func TestAutoLink_Reattached(t *testing.T) {
	withStrictBroker(t, func(t *testing.T, r refusalRig) {
		sendNow(r.good, amqptest.Transfer(0, 0), amqptest.Text("in doubt"))
		r.Write(amqptest.Flow(0, 1, 0))
		synctest.Wait()
		sendNow(r.good, amqptest.Settled(0, 1), amqptest.Text("waits"))
		r.end(&amqp.Error{Condition: amqp.CondDetachForced})
		r.serve(100 * time.Millisecond)
		r.good.Until("", "disposition first=0 settled ~modified")
		r.want(amqptest.Text("waits"))
	})
}

// Whatever interrupts the search for a refused message, every message gets an outcome.
func TestAutoLink_RefusalInterrupted(t *testing.T) {
	for name, interrupt := range map[string]func(refusalRig){
		"silence":    func(refusalRig) {},
		"disconnect": func(r refusalRig) { r.Drop() },
		"removal":    func(r refusalRig) { _ = r.far.DeleteAutoLink(1) },
	} {
		t.Run(name, func(t *testing.T) {
			withStrictBroker(t, func(t *testing.T, r refusalRig) {
				sendNow(r.good, amqptest.Settled(0, 0), amqptest.Text("first"))
				r.serve(10 * time.Millisecond)
				sendNow(r.bad, amqptest.Transfer(0, 0), forgedMessage())
				r.serve(30 * time.Millisecond)
				sendNow(r.bad, amqptest.Transfer(0, 1), forgedMessage())
				sendNow(r.good, amqptest.Transfer(0, 1), amqptest.Text("in flight"))
				r.end(errRefused)
				synctest.Wait()
				interrupt(r)
				time.Sleep(8 * time.Second)
				r.good.Until("", "disposition first=1 settled ~modified")
				for _, router := range r.far.Mesh().Routers() { // an unsent message waits while any has the auto-link
					_ = router.DeleteAutoLink(1)
				}
				time.Sleep(40 * time.Second) // until they have forgotten each other's
				r.bad.Until("", "disposition first=1 settled state=released")
			})
		})
	}
}

// A container that never settles still gets every pre-settled message, and the journal stays bounded.
func TestAutoLink_NoOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRefusalRig(t, "router", false)
		r.Write(amqptest.Flow(0, 0, 1000))
		var got []amqptest.Frame
		for i := range uint32(200) {
			sendNow(r.good, amqptest.Settled(0, i), amqptest.Message(make([]byte, 7000)))
			time.Sleep(10 * time.Millisecond)
			got = append(got, r.All("transfer")...)
		}
		var last frames.Transfer
		if got[len(got)-1].Decode(&last); len(got) != 200 || !last.Settled {
			t.Errorf("%d messages, the last one %+v", len(got), last)
		}
	})
}

// A sender's refused messages are no reason to drop its good ones, however many wait.
func TestAutoLink_BurstAfterRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRefusalRig(t, "router", true)
		want := [][]byte{amqptest.Text("keeps the link in use")}
		sendNow(r.good, amqptest.Settled(0, 0), want[0])
		r.serve(10 * time.Millisecond)
		for i := range uint32(3) {
			sendNow(r.bad, amqptest.Transfer(0, i), forgedMessage())
		}
		for i := 0; i < 200 && r.attaches < 4; i++ {
			r.serve(5 * time.Millisecond)
		}
		for i := range uint32(100) {
			want = append(want, amqptest.Message(make([]byte, 4000)))
			r.bad.Stream(amqptest.Settled(0, 3+i), want[1+i], 8000)
		}
		if r.serve(2 * time.Second); len(r.stored) != len(want) {
			t.Errorf("the broker has %d of %d messages", len(r.stored), len(want))
		}
	})
}

// A message that was released long ago does not explain the end of the link.
func TestAutoLink_RefusalAfterRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRefusalRig(t, "router", true)
		sendNow(r.good, amqptest.Transfer(0, 0), amqptest.Text("unroutable"))
		r.count += uint32(len(r.All("transfer")))
		release := amqptest.Accept(0)
		release.State = messaging.DeliveryState{Kind: messaging.StateReleased}
		r.Write(release)
		time.Sleep(3 * time.Second)
		other, before := r.far.Sender("other", "q"), amqptest.Text("before")
		sendNow(other, amqptest.Transfer(0, 0), before)
		sendNow(r.bad, amqptest.Transfer(0, 0), amqptest.Text("REFUSE"))
		r.serve(200 * time.Millisecond)
		r.bad.Until("", "disposition first=0 settled ~rejected")
		r.want(before, before)
	})
}

// A flow that arrives between the frames of a resent message costs no credit.
func TestAutoLink_FlowDuringResend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRefusalRig(t, "router", true)
		sendNow(r.good, amqptest.Transfer(0, 0), amqptest.Message(make([]byte, 50<<10)))
		r.end(errRefused)
		for range 3 {
			synctest.Wait()
			for _, f := range r.All("") {
				r.handle(f)
			}
		}
		oneFrame := amqptest.Flow(0, 0, 1)
		oneFrame.IncomingWindow = 1
		r.Write(amqptest.On(r.channel, oneFrame))
		synctest.Wait()
		r.Write(amqptest.On(r.channel, amqptest.Flow(0, 1, 1)))
		synctest.Wait()
		r.All("")
		r.Write(amqptest.On(r.channel, amqptest.Accept(0)))
		r.good.Until("", "disposition first=0 settled state=accepted")
		sendNow(r.good, amqptest.Transfer(0, 1), amqptest.Text("next"))
		if n := len(r.All("transfer")); n != 1 {
			t.Errorf("%d transfers, want 1", n)
		}
	})
}
