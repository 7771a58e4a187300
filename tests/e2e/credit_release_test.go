package e2e

import (
	"strings"
	"testing"

	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// A broker acts on frames in their order. It must get a message back before the credit with which it sends the next one,
// and must lose its credit before it gets back a message that the consumer does not want again.

// wantFrameOrder checks the kinds of all frames that have arrived.
func wantFrameOrder(p *Peer, want string) {
	p.T.Helper()
	var kinds []string
	for _, f := range p.All("") {
		kinds = append(kinds, strings.Fields(f.Text)[1])
	}
	if got := strings.Join(kinds, " "); got != want {
		p.T.Errorf("the frames are %q, want %q\n%s", got, want, p.Trace())
	}
}

func TestCreditAndRelease_KeepTheirOrder(t *testing.T) {
	release, failure := Settle(0, messaging.Released), Settle(0, messaging.Modified(true, false, nil))
	for name, c := range map[string]struct {
		credit uint32
		writes []any
		want   string
	}{
		"release, then credit": {1, []any{release, Flow(0, 1, 1)}, "disposition flow"},
		"failure, then credit": {1, []any{failure, Flow(0, 1, 1)}, "disposition flow"},
		"stop, then release":   {5, []any{Flow(0, 1, 0), release}, "flow disposition"},
	} {
		t.Run(name, func(t *testing.T) {
			ways(t, bubble.Options{LinkRoutes: orders}, func(n *network, from, to *bubble.Router) {
				broker := from.Broker("broker")
				wait(3)
				l := route(to, broker, Receiving("r", 0, "orders.new"))
				l.client.Write(Flow(0, 0, c.credit))
				l.broker.Until("", "flow handle=0")
				l.sends(Transfer(0, 0), Text("m"))
				l.client.Until("", "transfer")
				l.broker.WantAnything()
				l.client.Write(c.writes...)
				wantFrameOrder(l.broker, c.want)
				l.client.Write(&frames.Close{})
				broker.Drop()
				n.Soon()
			})
		})
	}
}
