package transport

import "time"

// There are three ways to run a function under the lock of a connection: Do, PostFunc and After. All of them also work
// after the connection has closed. Work that occurs for every message uses a typed Post instead, which does not allocate.

// Do runs f under the lock of c, and waits for it. The caller must not hold the lock of any connection or address.
func (c *Conn) Do(f func(*Conn)) { c.owner.Do(f) }

// PostFunc schedules f to run under the lock of c, in order with other posts and with the outcomes that by has collected.
// It may be called under any lock. The parameter by is the connection whose lock the caller holds, or nil.
func (c *Conn) PostFunc(by *Conn, f func()) {
	if by != nil {
		by.flushSettling()
	}
	c.Post(Post{To: postedFunc(f)})
	c.Wake(by)
}

type postedFunc func()

func (f postedFunc) HandlePost(*Post) { f() }

// Wake makes c handle its inbox and write its output. The goroutine that holds the lock of by does this after it has
// released that lock. If by is nil, a new goroutine does it at once.
func (c *Conn) Wake(by *Conn) {
	if by != nil {
		by.Touch(c)
		return
	}
	go c.owner.Kick()
}

// After calls Do after d. It may be called under any lock. Stopping the result does not cancel a call that already
// waits for the lock; a Timer does.
func (c *Conn) After(d time.Duration, f func(*Conn)) *time.Timer {
	return time.AfterFunc(d, func() { c.Do(f) })
}

// A Timer is a call of After that can be cancelled. It is guarded by the lock of that connection.
// The zero value is stopped.
type Timer struct{ timer *time.Timer }

// Set schedules expire to be called under the lock of conn after d, unless Set or Stop is called first.
func (t *Timer) Set(conn *Conn, d time.Duration, expire func()) {
	t.Stop()
	var timer *time.Timer
	timer = conn.After(d, func(*Conn) {
		if t.timer == timer {
			t.timer = nil
			expire()
		}
	})
	t.timer = timer
}

// Running reports whether expire is yet to be called.
func (t *Timer) Running() bool { return t.timer != nil }

// Stop cancels the pending call of expire, if there is one.
func (t *Timer) Stop() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}
