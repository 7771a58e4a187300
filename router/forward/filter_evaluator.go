package forward

import (
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/router/forward/internal/fairwork"
)

// An Evaluator runs the filter work of a router that is too costly to be done while a connection is being read. It runs that
// work in quanta, and charges each quantum to a connection, normally the one that owns the filters, so that connections share
// the CPU time fairly. Work is measured in steps, which package filter counts. An Evaluator is safe for concurrent use, and
// its zero value is ready.
type Evaluator struct{ work fairwork.Scheduler }

// ChargeCompile charges c with the steps that were spent on compiling one of its filters. If a client has thereby used up
// the budget for its current read, reading from it is throttled until the Evaluator gives it a quantum. Connections of routers
// are never throttled. The caller holds the lock of c. The receiver x may be nil.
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
