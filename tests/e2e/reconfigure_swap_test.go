package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/router/forward"
	"sluice/tests/harness/bubble"
)

// A swapScene is a router whose address q has two outgoing auto-links, and is fed by the exchange x.
type swapScene struct {
	*bubble.Router
	*liveReport
	broker *peer.Peer
}

func withSwapScene(t *testing.T, test func(*swapScene)) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.New(t, bubble.Options{
			AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}, {Address: "q", ExternalAddress: "q2", ContainerID: "broker"}},
			Exchanges: []config.Exchange{{Name: "x", Address: "x"}},
			Bindings:  []config.Binding{{Exchange: "x", Key: "#", NextHop: "q"}},
		})
		s := &swapScene{r, p, broker(r)}
		s.serve()
		test(s)
	})
}

// serve has the broker answer all attaches, and give credit.
func (s *swapScene) serve() {
	for _, f := range answer(s.broker) {
		s.broker.Write(peer.On(f.Channel, peer.Flow(0, 0, 100)))
	}
}

// after notes, after a time, whether a change is pending and whether q and x are paused.
func (s *swapScene) after(d time.Duration, label string) {
	time.Sleep(d)
	synctest.Wait()
	changes, stale := s.Inside().Shared.Table.Changes(), false
	changes.Stale(func(*forward.Address, string, string, bool) { stale = true })
	s.note(label+":", "stale", stale, "paused", changes.Paused("q"), changes.Paused("x"))
}

func (s *swapScene) change() {
	s.ReloadWith(config.Address{Prefix: "q", Distribution: config.Multicast})
}

func TestSwap_PausesUntilAutoLinksReturn(t *testing.T) {
	withSwapScene(t, func(s *swapScene) {
		for range 2 {
			s.change()
			s.after(500*time.Millisecond, "changed")
			s.serve()
			s.after(100*time.Millisecond, "returned")
			s.want(`
				changed: stale false paused true true
				returned: stale false paused false false`)
			wait(3)
			s.ReloadWith()
			s.after(9500*time.Millisecond, "the broker is silent")
			s.after(time.Second, "timed out")
			s.want(`
				the broker is silent: stale false paused true true
				timed out: stale false paused false false`)
			s.serve()
			wait(3)
		}
	})
}

func TestSwap_WaitsForSendersOfAnExchange(t *testing.T) {
	withSwapScene(t, func(s *swapScene) {
		out := s.Sender("out", "x")
		s.change()
		s.after(5500*time.Millisecond, "attached")
		out.Goodbye()
		s.after(time.Second, "gone")
		s.Stop()
		s.broker.Drop()
		s.after(time.Second, "shut down")
		s.want(`
			attached: stale true paused false false
			gone: stale false paused true true
			shut down: stale false paused false false`)
	})
}

func TestSwap_WaitsForOutcomesAndSilence(t *testing.T) {
	withSwapScene(t, func(s *swapScene) {
		out := newAnonymousSender(s.Router)
		out.Write(peer.With(peer.Transfer(0, 0), out.message("q")))
		out.sent++
		synctest.Wait()
		s.change()
		s.after(5500*time.Millisecond, "unsettled")
		out.send("q")
		synctest.Wait()
		acceptTransfers(s.broker)
		s.after(1900*time.Millisecond, "recently used")
		s.after(2*time.Second, "idle")
		s.want(`
			unsettled: stale true paused false false
			recently used: stale true paused false false
			idle: stale false paused true true`)
	})
}

// The command cannot stop an address while the router hands it over.
func TestSwap_DelaysTheCommand(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m := newChangingMesh(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker"}}})
		queue := broker(m.at("A"))
		answer(queue)
		m.at("A").ReloadWith(config.Address{Prefix: "q", Distribution: config.Closest})
		m.Soon()
		p.note(m.step("stop", "q"))
		answer(queue)
		m.Soon()
		p.note(m.step("stop", "q"))
		m.step("resume", "q")
		p.want("[[{q 1}]]\n[]")
	})
}

// An abandoned change disconnects a stopped sender, unless messages wait for a receiver on its connection.
func TestReconfigure_ResumeSparesAwaitedReceivers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newChangingMesh(t, bubble.Options{})
		r := m.at("A")
		r.Receiver("in", "q", 10)
		awaited, idle := r.Sender("awaited", "q"), r.Sender("idle", "q")
		awaited.Write(peer.Receiving("backlog", 1, "backlog"))
		idle.Write(peer.Receiving("empty", 1, "empty"))
		sendSized(r.Sender("producer", "backlog"), 1, 10)
		m.reload(config.Address{Prefix: "q", Distribution: config.Multicast})
		m.drain([]any{"q"})
		idle.WantAnything()
		m.step("resume", "q")
		wantHangUp(idle)
		awaited.Until("only the sender ends", detachedForChange)
		awaited.Write(peer.Detach(0, true), peer.Flow(1, 0, 1))
		awaited.Until("the message has waited", "transfer")

		again := r.Sender("again", "q")
		m.drain([]any{"q"})
		m.step("resume", "q")
		wantHangUp(again)
	})
}
