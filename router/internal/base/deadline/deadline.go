package deadline

import (
	"time"

	"sluice/amqp/transport"
)

// A Timer ends a wait. It is guarded by the lock of one connection, and works after that has closed too. The zero value is stopped.
type Timer struct{ timer *time.Timer }

// Set has expire called under the lock of conn after d, unless Set or Stop is called first.
func (t *Timer) Set(conn *transport.Conn, d time.Duration, expire func()) {
	t.Stop()
	var timer *time.Timer
	timer = time.AfterFunc(d, func() {
		conn.Owner().(transport.Locker).Do(func(*transport.Conn) {
			if t.timer == timer {
				t.timer = nil
				expire()
			}
		})
	})
	t.timer = timer
}

// Running reports whether expire is yet to be called.
func (t *Timer) Running() bool { return t.timer != nil }

// Stop cancels that call.
func (t *Timer) Stop() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}
