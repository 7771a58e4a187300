package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// largeFrames lets a message of 100 kB be one frame.
var largeFrames = config.Limits{MaxFrameSize: 256 << 10, SessionBytes: 64 << 20}

// shortOfMemory leaves nothing free but what each client may always have: less than 1 MiB.
// Relieve ends that.
func shortOfMemory(r *bubble.Router) (relieve func()) { return exhaust(r, 64<<20) }

// exhaust sets the limit of the router's pool, and uses twice as much.
func exhaust(r *bubble.Router, limit int64) (relieve func()) {
	r.Memory().SetLimit(limit)
	others := r.Memory().NewHolder(buffers.Unlimited, nil)
	others.Charge(2 * limit)
	r.T.Cleanup(func() { others.Charge(-2 * limit); others.Close() })
	return func() {
		r.Memory().SetLimit(0)
		time.Sleep(2 * time.Second)
		synctest.Wait()
	}
}

// When memory is short, a client that has much of it is not read from, whatever its credit.
// Others do not notice.
func TestMemoryIsShort_WhoHasMuchWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: largeFrames})
		hung := r.Receiver("hung", "q", 0)
		out := r.Sender("out", "q")
		in := r.Receiver("in", "fine", 1000)
		other := r.Sender("other", "fine")
		relieve := shortOfMemory(r)
		const sent = uint32(20)
		go func() {
			for id := range sent {
				if _, err := out.End.Write(Wire(With(Transfer(0, id), Message(make([]byte, 100_000))))); err != nil {
					t.Error(err)
				}
			}
		}()
		took := r.Incoming(0).Unsettled()
		if took < 2 || took > 8 {
			t.Errorf("the router took %d messages of 100 kB", took)
		}
		for i := range uint32(100) {
			other.Write(With(Settled(0, i), Text("x")))
			in.Until("others go on", "transfer")
			other.WantAnything()
		}
		out.WantAnything()
		relieve()
		if r.Incoming(0).Unsettled() == took {
			t.Error("the router takes no more although there is memory again")
		}
		hung.Write(Flow(0, 0, 100))
		for range sent {
			hung.Message("all that was sent arrives")
		}
		for i := range sent {
			hung.Write(Accept(i))
		}
		r.Idle()
	})
}

// Credit is a promise: what a client sends on credit from better times is taken. If it is too
// much, the router reads it later. Meanwhile the silence of the client is not held against it.
func TestMemoryIsShort_PromisesAreKept(t *testing.T) {
	slow.UnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		const links = 40
		limits := largeFrames
		limits.IdleTimeout = 16 * time.Second
		r := bubble.New(t, bubble.Options{Limits: limits, PipeBytes: 16 << 20})
		hung := r.Receiver("hung", "q", 0)
		out := r.Connect("out")
		for i := range uint32(links) {
			out.Attach(Sending(fmt.Sprint(i), i, "q"))
			out.Want("", "flow link-credit=250")
		}
		relieve := shortOfMemory(r)
		for i := range uint32(links) {
			out.Write(With(Settled(i, i), Message(make([]byte, 100_000))))
		}
		synctest.Wait()
		if held := r.Address("q").View().WaitingBytes; held > 1<<20 {
			t.Errorf("%d bytes are held for the client", held)
		}
		for range 60 {
			time.Sleep(10 * time.Second)
			hung.Write(SessionFlow())
			out.Write(SessionFlow()) // behind what was not read
		}
		if n := len(out.All("close")); n != 0 {
			t.Errorf("a client was disconnected that the router did not read from\n%s", out.Trace())
		}
		relieve()
		hung.Write(Flow(0, 0, 100))
		for range links {
			hung.Message("all that was sent arrives")
		}
		r.Idle()
	})
}

// A client that has much of the memory gets no more links and sessions, and keeps those that
// it has.
func TestMemoryIsShort_NoMoreLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxLinks: 10_000}})
		p := r.Connect("many")
		relieve := shortOfMemory(r)
		refused := uint32(0)
		for i := uint32(0); refused == 0; i++ {
			p.Write(Receiving(fmt.Sprint(i), i, "q"))
			if p.Want("an answer", "attach"); len(p.All("detach")) > 0 {
				refused = i
			}
		}
		if refused < 10 {
			t.Errorf("link %d was refused", refused)
		}
		p.Write(On(1, Begin()))
		p.Want("", "[1] begin")
		p.Want("no session either", "[1] end ~amqp:resource-limit-exceeded")
		relieve()
		p.Write(Receiving("now", refused+1, "q"))
		p.Want("there is memory again", "attach name=\"now\"")
		p.WantIdle("the link stays")
	})
}

// When there is no memory for another connection, clients that come are turned away. They may
// try another router. The first ones get in: somebody has to look what is wrong.
func TestMemoryIsShort_NoMoreConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const late = 32
		r := bubble.New(t, bubble.Options{})
		r.Connect("early").WantIdle("")
		relieve := shortOfMemory(r)
		for i := range late {
			r.Connect(fmt.Sprint("late", i)).WantIdle("")
		}
		r.Dial().WantEnd("the socket is closed at once")
		if n := r.Connections(); n != 1+late {
			t.Errorf("%d connections", n)
		}
		relieve()
		r.Connect("late").WantIdle("there is memory again")
	})
}

// If all clients together have too much, and none of them much, those go that came last. They have what the router needs for a
// connection, and the client that works since before has more than any of them.
func TestMemoryIsExhausted_TheLastOfTooManyGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: largeFrames, MemoryLimit: 1 << 40})
		r.Receiver("hung", "q", 0)
		early := r.Sender("early", "q")
		early.Write(With(Transfer(0, 0), Message(make([]byte, 20_000))))
		var idle []*Peer
		for i := range 150 {
			idle = append(idle, r.Connect(fmt.Sprint("idle", i)))
		}
		relieve := exhaust(r, 16<<20)
		time.Sleep(3 * time.Second)
		idle[149].Until("there were too many", "close ~amqp:resource-limit-exceeded")
		for _, p := range idle[:130] {
			p.WantIdle("it was there before")
		}
		if n := len(early.All("close")); n != 0 {
			t.Errorf("a client that was there before has to go\n%s", early.Trace())
		}
		relieve()
	})
}

// A client from which little is read can free memory itself: what it says behind its messages is
// heard in the end.
func TestMemoryIsShort_WhoWaitsCanFreeMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const links = 40
		r := bubble.New(t, bubble.Options{Limits: largeFrames, PipeBytes: 16 << 20})
		p := r.Connect("both")
		p.Attach(Receiving("in", links, "q"))
		for i := range uint32(links) {
			p.Attach(Sending(fmt.Sprint(i), i, "q"))
			p.Want("", "flow link-credit=250")
		}
		shortOfMemory(r)
		for i := range uint32(links) {
			p.Write(With(Settled(i, i), Message(make([]byte, 100_000))))
		}
		p.Write(Flow(links, 0, links))
		synctest.Wait()
		if n := len(p.All("transfer")); n != 0 {
			t.Fatal("the credit has been read already")
		}
		time.Sleep(time.Minute)
		for range links {
			p.Until("each message arrives", "transfer !more")
		}
	})
}

// The window that a client is told never holds more than it may send.
func TestMemoryIsShort_Window(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: largeFrames})
		r.Receiver("hung", "q", 0)
		out := r.Sender("out", "q")
		for i := range uint32(9) {
			out.Write(With(Transfer(0, i), Message(make([]byte, 100_000))))
			out.WantAnything()
		}
		shortOfMemory(r)
		out.Write(With(Transfer(0, 9), Message(nil)), Echo(SessionFlow()))
		time.Sleep(time.Second)
		var f frames.Flow
		out.Until("an answer", "flow").Decode(&f)
		if f.IncomingWindow > 256 {
			t.Errorf("incoming-window %d", f.IncomingWindow)
		}
	})
}

// Whoever begins sessions for which there is no memory, and does not answer their ends, is
// disconnected: they take memory all the same.
func TestMemoryIsShort_SessionsThatAreNotEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxSessions: 10_000}})
		p := r.Connect("many")
		shortOfMemory(r)
		ended := 0
		for i := uint16(1); ended <= 64; i++ {
			p.Write(On(i, Begin()))
			p.Want("", "begin")
			ended += len(p.All("end ~amqp:resource-limit-exceeded"))
		}
		p.Write(On(9999, Begin()))
		p.Until("it has not ended what was ended", "close ~amqp:resource-limit-exceeded")
	})
}

// Whoever attaches links for which there is no memory, and does not detach them when they are refused,
// is disconnected, too.
func TestMemoryIsShort_LinksThatAreNotDetached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxLinks: 10_000}})
		p := r.Connect("many")
		shortOfMemory(r)
		for i := range uint32(1000) {
			p.Write(Receiving(fmt.Sprint(i), i, "q"))
		}
		for range 10 { // little is read at a time
			time.Sleep(time.Second)
			if len(p.All("close ~amqp:resource-limit-exceeded")) > 0 {
				return
			}
		}
		t.Error("it has not detached what was refused, and is still connected")
	})
}

// An outcome that is kept until the sender settles counts as memory of the receiver that has
// given it. So does one that the sender does not read, as the sender's.
func TestMemory_Outcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: largeFrames})
		in, out := r.Receiver("in", "q", 100), r.Sender("out", "q")
		why := messaging.Rejected(amqp.Errorf("x:y", "%s", strings.Repeat("E", 15_000)))
		out.Write(With(Transfer(0, 0), Text("x")))
		in.Want("", "transfer delivery-id=0")
		before := buffers.Charged()
		in.Write(Disposition(amqp.RoleReceiver, 0, 0, false, why))
		out.Until("the outcome", "disposition !settled")
		if n := buffers.Charged() - before; n < 15_000 || n > 20_000 {
			t.Errorf("an outcome of 15 kB counts as %d bytes", n)
		}
		out.Write(Disposition(amqp.RoleSender, 0, 0, true, messaging.DeliveryState{}))
		in.Want("the sender has settled", "disposition settled")
		r.Idle()
		if n := buffers.Charged() - before; n > 0 {
			t.Errorf("%d bytes are left", n)
		}
	})
}

// A delivery on a routed link that has no outcome counts as memory of its sender, even when the
// message has gone on.
func TestMemory_RoutedDeliveries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := sending(t, 200)
		before := buffers.Charged()
		for i := range uint32(100) {
			l.client.Write(Transfer(0, i))
		}
		l.broker.All("transfer")
		if n := buffers.Charged() - before; n < 10_000 || n > 30_000 {
			t.Errorf("%d bytes count for 100 deliveries", n)
		}
		l.says(Disposition(amqp.RoleReceiver, 0, 49, true, messaging.Accepted))
		l.client.Until("", "disposition")
		l.client.Write(Detach(0, true))
		l.client.Until("", "detach")
		if n := buffers.Charged() - before; n > 0 {
			t.Errorf("%d bytes count when the link has gone", n)
		}
	})
}
