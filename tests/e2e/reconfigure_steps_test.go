package e2e

import (
	"slices"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// No sender answers the drain or a detach. Each step of the command takes 200 ms, and the grace is one second.
func TestReconfigure_StopsEachKindOfSender(t *testing.T) {
	for last, want := range map[string]string{
		"switch": "broker is detached\nconnected [presettled broker]\nconnected [broker]",
		"resume": "broker is detached\nconnected [receiver broker]\nconnected [receiver broker]",
	} {
		withLiveReport(t, func(t *testing.T, p *liveReport) {
			m := newChangingMesh(t, bubble.Options{})
			r, names := m.at("A"), []string{"receiver", "unsettled", "presettled", "broker"}
			in, unsettled, presettled, b := r.Receiver(names[0], "q", 10), r.Sender(names[1], "q"), r.Sender(names[2], "q"), r.Broker(names[3])
			ends := func() {
				for i, client := range []*peer.Peer{in, unsettled, presettled, b} {
					if len(client.All(detachedForChange)) > 0 {
						p.note(names[i], "is detached")
					}
				}
				var connected []string
				for _, id := range r.Inside().Connections() {
					if c, _ := r.Inside().Connection(id); !c.Closing && slices.Contains(names, c.Container) {
						connected = append(connected, c.Container)
					}
				}
				p.note("connected", connected)
			}
			b.BeginSession(0, peer.Begin())
			b.Attach(peer.Sending("broker", 0, "q"))
			sendSized(unsettled, 1, 10)
			presettled.Write(peer.With(peer.Settled(0, 0), peer.Text("x")))
			m.reload(config.Address{Prefix: "q", Distribution: config.Multicast})
			var left []any
			for step := range 14 {
				if step == 9 {
					in.Write(peer.Accept(0))
					synctest.Wait() // otherwise the step's request could overtake the outcome
				}
				var n any = 0
				for _, reply := range m.step("stop", "q") {
					n, _ = reply.Get("q")
				}
				left = append(left, n)
			}
			p.note("left", left)
			ends()
			// The broker finishes after the grace, the unsettled sender after its outcome, and the last after a second grace.
			p.want(`
				left [3 3 3 3 3 3 3 2 2 2 1 1 1 0]
				presettled is detached
				connected [receiver unsettled presettled broker]`)
			m.step(last, "q")
			ends()
			m.step("resume", "q")
			ends()
			p.want(want)
			if r.Inside().Shared.Table.Changes().Paused("q") {
				t.Error("the address is still paused")
			}
		})
	}
}
