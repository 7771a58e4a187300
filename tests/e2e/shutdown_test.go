package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/tests/harness/bubble"
)

// A shutdown waits for what is under way. Senders are asked to drain, every message gets its
// outcome, and then the sockets are closed.
func TestShutdown_FinishesWhatIsUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := r.Sender("out", "q")
		out.Write(With(Transfer(0, 0), Text("charge card 4711")))
		in.Want("", "transfer delivery-id=0")
		r.Stop()
		out.Want("the limit stands", "flow delivery-count=1 link-credit=249 drain")
		out.Write(With(Transfer(0, 1), Text("sent before that was known")))
		in.Want("it is delivered all the same", "transfer delivery-id=1")
		time.Sleep(10 * time.Millisecond)
		out.WantIdle("no more credit is granted")
		time.Sleep(5 * time.Second)
		in.Write(Accept(0), Accept(1))
		out.Until("the worker had its time", "disposition first=0 last=1 settled state=accepted")
		time.Sleep(150 * time.Millisecond)
		if r.Connections() != 2 {
			t.Error("the clients had no time to process the last outcome")
		}
		r.Ended()
		in.WantEnd("nothing is under way any more")
		out.WantEnd("nothing is under way any more")
		if n := len(in.All("close")) + len(out.All("close")); n != 0 {
			t.Error("a close was sent, after which some clients wait for a long time before they connect again")
		}
	})
}

// With shutdownDelaySeconds the router first goes on as before: load balancers need time to notice that
// it will go, and send it clients until then.
func TestShutdown_CanBeAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{ShutdownDelay: 5 * time.Second})
		in := r.Receiver("in", "q", 10)
		r.Stop()
		time.Sleep(4900 * time.Millisecond)
		out := r.Sender("a client that comes late", "q")
		out.Write(With(Transfer(0, 0), Text("x")))
		in.Want("", "transfer")
		in.Write(Accept(0))
		out.Until("", "disposition state=accepted")
		time.Sleep(200 * time.Millisecond)
		out.Until("now the shutdown begins", "flow link-credit=249 drain")
		r.Ended()
	})
}

// Whoever has nothing under way is let go at once, and can connect to another router.
func TestShutdown_LetsIdleClientsGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := r.Sender("out", "q")
		idle := r.Sender("idle", "q")
		out.Write(With(Transfer(0, 0), Text("x")))
		in.Want("", "transfer")
		r.Stop()
		idle.Want("", "flow link-credit=250 drain")
		answer := Drain(Flow(0, 250, 0))
		idle.Write(answer)
		time.Sleep(100 * time.Millisecond)
		idle.WantEnd("it has given its credit up")
		idle.End.Close()
		synctest.Wait()
		if r.Connections() != 2 {
			t.Errorf("%d connections are left; want those of the sender and the receiver", r.Connections())
		}
		in.Write(Accept(0))
		r.Ended()
	})
}

// A receiver that does not settle keeps nobody waiting beyond the time that a shutdown may
// take. Senders hear what has become of their messages.
func TestShutdown_HasAnEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 10)
		out := r.Sender("out", "q")
		out.Write(With(Transfer(0, 0), Text("x")))
		in.Want("", "transfer")
		start := time.Now()
		r.Stop()
		r.Ended()
		if d := time.Since(start); d < 8*time.Second || d > 10*time.Second {
			t.Errorf("the shutdown took %v, and may take 10 s", d)
		}
		out.Until("", "disposition ~state=modified")
		out.WantEnd("")
	})
}

// Messages that were sent settled are not lost either, those included that the router has not
// read yet.
func TestShutdown_DeliversSettledMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		in := r.Receiver("in", "q", 0)
		out := r.Sender("out", "q")
		for i := range uint32(100) {
			out.Write(With(Settled(0, i), Text("x")))
			out.WantAnything()
		}
		r.Stop()
		in.Write(Flow(0, 0, 100))
		for range 100 {
			in.Want("", "transfer")
		}
		r.Ended()
		in.WantEnd("all have come")
	})
}

// Other routers find another way before a router in the middle has gone.
func TestShutdown_LeavesTheMesh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C")
		m.Join("B", "A", 1)
		m.Join("C", "B", 1)
		m.Join("C", "A", 9)
		m.Settle()
		in := m.Router("C").Receiver("in", "q", 1000)
		m.Soon()
		out := m.Router("A").Sender("out", "q")
		send := func(i uint32) {
			out.Write(With(Transfer(0, i), Text("x")))
			in.Until("", "transfer")
			in.Write(Accept(i))
			out.Until("each message has its outcome", "disposition settled state=accepted")
		}
		for i := range uint32(20) {
			if i == 10 {
				m.Router("B").Stop()
			}
			send(i)
			time.Sleep(50 * time.Millisecond)
		}
		m.Router("B").Ended()
		send(20)
	})
}
