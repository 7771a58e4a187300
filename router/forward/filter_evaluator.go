package forward

import (
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/router/internal/base/fairwork"
)

// An Evaluator runs the costly filters of a router, at the expense of the connections that own them. The zero value is ready.
type Evaluator struct{ work fairwork.Scheduler }

// ChargeCompile counts the steps that a connection's reader has spent on compiling a filter. A client that exceeds the
// budget of its read has to wait for a turn before more is read from it. X may be nil.
func (x *Evaluator) ChargeCompile(c *transport.Conn, steps int) {
	h := c.Holder()
	spendSteps(c, steps)
	if x == nil || stepsLeft(c) > 0 || h.Router() {
		h.ChargeSteps(int64(steps))
		return
	}
	x.work.Charge(h, steps, clock.Now())
	if h.Suspend() {
		x.work.Schedule(h, func() (steps int) {
			h.Resume()
			return 0
		})
	}
}
