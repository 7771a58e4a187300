package relay

import (
	"time"

	"sluice/amqp/transport"
)

// A deadline ends a wait. It is guarded by the lock of one connection.
type deadline struct{ timer *time.Timer }

// set has expire called under the lock of conn after d, unless set or stop is called first.
func (l *deadline) set(conn *transport.Conn, d time.Duration, expire func()) {
	l.stop()
	var timer *time.Timer
	timer = time.AfterFunc(d, func() {
		conn.Owner().(transport.Locker).Do(func(*transport.Conn) {
			if l.timer == timer {
				l.timer = nil
				expire()
			}
		})
	})
	l.timer = timer
}

func (l *deadline) running() bool { return l.timer != nil }

func (l *deadline) stop() {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}
