package transport

import (
	"fmt"

	"sluice/amqp"
	"sluice/amqp/internal/fault"
)

var errInternal = amqp.Errorf(amqp.CondInternalError, "the router had an internal error on this connection, which is in its log; connect again")

// InternalError records a defect that was detected before it has changed anything, such as an event that a state table
// forbids, and closes the connection asynchronously. The caller abandons its operation, and leaks the resources that the
// operation holds. It may be called from any goroutine, under any lock.
func (c *Conn) InternalError(format string, args ...any) {
	c.cfg.Faults.Report(fmt.Sprintf(format, args...))
	if !c.faulty.Swap(true) {
		go c.owner.Close(errInternal)
	}
}

// guardLogin runs a step of a connection that has not opened. A panic in it costs only the connection.
func (c *Conn) guardLogin(step func() error) (err error) {
	if !c.cfg.Faults.Guard(fault.Login, func() { err = step() }) {
		return &ConnError{errInternal}
	}
	return err
}

// A FaultRecorder counts and logs a router's internal errors, and recovers from a panic where that is safe.
type FaultRecorder = fault.Recorder

// FaultScopes are the kinds of work during which FaultRecorder.Guard may recover.
var FaultScopes = struct{ Handshake, Filter, Query, HTTP fault.Scope }{fault.Handshake, fault.Filter, fault.Query, fault.HTTP}

// EscalatePanic is deferred where a library would recover from any panic. It ends the process instead.
var EscalatePanic = fault.Escalate
