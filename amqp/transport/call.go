package transport

import "time"

// There are three ways to run a function under the lock of a connection: Do, PostFunc and After. All of them work after
// the connection has closed too. What happens for every message uses a typed Post instead, which does not allocate.

// Do runs f under the lock of c, and waits for it. The caller must not hold the lock of any connection or address.
// Nothing runs unless the owner is a Locker, as the driver is.
func (c *Conn) Do(f func(*Conn)) {
	if owner, ok := c.owner.(Locker); ok {
		owner.Do(f)
	}
}

// PostFunc has f run under the lock of c soon, in order with other posts and with the outcomes that by has collected.
// It may be called under any lock. By is the connection whose lock the caller holds, or nil.
func (c *Conn) PostFunc(by *Conn, f func()) {
	if by != nil {
		by.flushSettling()
	}
	c.Post(Post{To: postedFunc(f)})
	c.Wake(by)
}

type postedFunc func()

func (f postedFunc) HandlePost(*Post) { f() }

// Wake has the inbox and the output of c served: by the goroutine that holds the lock of by, once it has released it,
// or at once if by is nil.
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

// Set has expire called under the lock of conn after d, unless Set or Stop is called first.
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

// Stop cancels that call.
func (t *Timer) Stop() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}
