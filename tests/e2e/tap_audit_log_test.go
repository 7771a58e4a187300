package e2e

import (
	"testing"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
)

// Each router logs the start and the end of a tap, and the tap ends at all routers when its client leaves.
func TestTap_EachRouterLogsStartAndEnd(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		m := bubble.NewMesh(t, bubble.Options{LogLevels: logging.AtLeast(logging.Info)}, "A", "B").Line()
		a, b := m.Router("A"), m.Router("B")
		b.Receiver("in", "q", 10)
		out := publishOn(b.Connect("out"), "q")
		client := openTap(t, a.DialFrom("127.0.0.1").Connect("watcher"), `{"address": "q"}`, 100)
		client.wantStates("A:tapped B:tapped")
		out.send(true, addressedTo("q", "q")...)
		client.want("q out@B [in@B] presettled", "q out@B [in@B] presettled")
		client.Write(peer.Detach(0, true))
		wait(1)
		openTap(t, a.DialFrom("10.0.0.2").Connect("greedy"), `{"address": "q", "rate": 1001}`, 1).wantEnd("must be from 1 to 1000")
		for _, r := range m.Routers() {
			p.note("router", r.ID)
			p.logged(r, "path=")
		}
		p.want(`
			router A
			log info tap started address=q user=anonymous peer=127.0.0.1 path=[A]
			log info tap ended address=q user=anonymous peer=127.0.0.1 path=[A] shown=2
			log info tap refused: the rate of a tap must be from 1 to 1000 messages a second, but is 1001 address=q user=anonymous peer=10.0.0.2 path=[]
			router B
			log info tap started address=q user=anonymous peer=127.0.0.1 path=[A B]
			log info tap ended address=q user=anonymous peer=127.0.0.1 path=[A B] shown=2`)
	})
}
