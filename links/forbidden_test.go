package links

import (
	"fmt"
	"strings"
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// wantInternalError checks that f reports one error on c, and panics without a Recorder.
func wantInternalError(t *testing.T, c *transport.Conn, event, state fmt.Stringer, f func()) {
	t.Helper()
	var cause string
	faults := &transport.FaultRecorder{Log: func(text string, _ []byte) { cause = text }}
	c.Config().Faults = faults
	if f(); faults.Count() != 1 || !strings.Contains(cause, event.String()) || !strings.Contains(cause, state.String()) {
		t.Errorf("%d errors, the last %q", faults.Count(), cause)
	}
	c.Config().Faults = nil
	defer func() {
		if got := recover(); got != "BUG: "+cause {
			t.Errorf("without a Recorder: %v", got)
		}
	}()
	f()
}

// A forbidden event releases nothing, so the copy can still end as usual.
func forbiddenForCopy(t *testing.T, s copyState, e copyEvent) {
	x := cross(t, func(*crossing, *frames.Attach) {})
	copyWays[s](x)
	c := x.c
	wantInternalError(t, x.to.conn, e, s, func() { c.end(x.to.conn, e, &messaging.Accepted) })
	if c.state != s {
		t.Errorf("it has become %v", c.state)
	}
	if s == copyOver {
		c.d.Release()
	}
	x.end()
}

func forbiddenForDelivery(t *testing.T, s deliveryState, e deliveryEvent) {
	x := cross(t, func(*crossing, *frames.Attach) {})
	x.from.write(amqptest.With(amqptest.More(amqptest.Transfer(0, 0)), text[:500]))
	d := x.c.d
	was := d.state.Swap(uint32(s))
	wantInternalError(t, x.from.conn, e, s, func() {
		d.settle(e, d.id, 1)
		d.unsettled++
	})
	if got := deliveryState(d.state.Swap(was)); got != s {
		t.Errorf("it has become %v", got)
	}
	d.unsettled = 1
	x.end()
}
