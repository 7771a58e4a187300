package outage

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
)

const (
	retryInterval = 250 * time.Millisecond
	// timeout is how long a client waits for a broker. It exceeds a connector's longest backoff.
	timeout = 10 * time.Second
)

// A Wait tracks the repeated attempts to attach one link. The zero value is a wait that has not begun. It is guarded by the
// lock of the client's connection.
type Wait struct {
	began time.Time   // when the first attempt was refused
	last  *amqp.Error // the latest refusal; nil unless the wait has begun
	timer transport.Timer
}

// Retry records a refusal, and schedules a call of next after retryInterval.
func (w *Wait) Retry(conn *transport.Conn, refusal *amqp.Error, next func()) {
	if !w.Begun() {
		w.began = time.Now()
	}
	w.last = refusal
	w.timer.Set(conn, retryInterval, next)
}

// Pending reports whether the call that Retry has scheduled is still to come.
func (w *Wait) Pending() bool { return w.timer.Running() }

// End cancels the scheduled call, and forgets the refusals.
func (w *Wait) End() {
	w.timer.Stop()
	w.last = nil
}

// Begun reports whether an attempt has been refused.
func (w *Wait) Begun() bool { return w.last != nil }

// Refusal returns the latest refusal, or nil if the wait has not begun.
func (w *Wait) Refusal() *amqp.Error { return w.last }

// Exceeds reports whether the first refusal was at least d ago.
func (w *Wait) Exceeds(d time.Duration) bool { return w.Begun() && time.Since(w.began) >= d }

// Expired reports whether the wait has lasted for timeout, so that it is time to call Disconnect.
func (w *Wait) Expired() bool { return w.Exceeds(timeout) }

// Disconnect closes the client's connection, so that its library reconnects and tries again.
func (w *Wait) Disconnect(conn *transport.Conn) {
	links.ExpectReconnect(conn)
	conn.Close(amqp.Errorf(amqp.CondConnectionForced, "the link has waited %v for its broker: %s", timeout, w.last.Description))
}
