package uplink

import (
	"time"

	"sluice/amqp/clock"
)

// Probe tests both directions of the connection, unless an earlier probe still awaits its answer. When the answer arrives,
// LastAnswer advances and notify is called under the lock of the connection.
func (u *Uplink) Probe(notify func()) {
	if u.probing {
		return
	}
	err := u.Conn.Ping(func() {
		u.probing = false
		u.answeredAt.Store(clock.Now())
		notify()
	})
	u.probing = err == nil
}

// LastAnswer is when a probe was last answered, or zero. It may be called from any goroutine.
func (u *Uplink) LastAnswer() time.Time {
	if at := u.answeredAt.Load(); at != 0 {
		return clock.Time(at)
	}
	return time.Time{}
}
