package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A link's flow also carries the session's window. If the link ends before that flow is written, the session needs one of
// its own, or its other links could never send again.
func TestWindow_ReopensWhenLinkEndsWithFlowDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxFrameSize: 512, SessionBytes: 4 * 512}})
		r.Receiver("in", "q", 100)
		out := r.Sender("out", "q")
		out.Attach(amqptest.Sending("other", 1, "q"))
		out.WantAnything()

		var batch []any
		for id := range uint32(out.Window(0)) {
			batch = append(batch, amqptest.With(amqptest.Settled(0, id), amqptest.Text("x")))
		}
		out.Write(append(batch, amqptest.Echo(amqptest.Flow(0, uint32(len(batch)), 0)), amqptest.Detach(0, true))...)
		out.WantAnything()
		if window := out.Window(0); window <= 0 {
			t.Errorf("the window is %d, although no frame waits", window)
		}
	})
}
