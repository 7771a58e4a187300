package transport

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A lockOwner calls waiting, if that is set, before each function that has waited for its lock.
type lockOwner struct {
	Owner
	mu      sync.Mutex
	conn    *Conn
	waiting func()
}

func newLockOwner() *lockOwner {
	o := new(lockOwner)
	o.conn = NewConn(Config{}, nil, o)
	return o
}

func (o *lockOwner) Kick() { o.Do((*Conn).HandleInbox) }

func (o *lockOwner) Do(f func(*Conn)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.waiting != nil {
		o.waiting()
	}
	f(o.conn)
}

func TestPostFunc(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to, by := newLockOwner(), newLockOwner()
		ran := ""
		to.conn.PostFunc(by.conn, func() { ran += "a" })
		synctest.Wait()
		if touched := by.conn.Touched(nil); ran != "" || !slices.Equal(touched, []Owner{to}) {
			t.Errorf("ran %q and touched %v; want it left to the holder of the lock", ran, touched)
		}
		to.conn.PostFunc(nil, func() { ran += "b" })
		synctest.Wait()
		if ran != "ab" {
			t.Errorf("ran %q, want ab", ran)
		}
	})
}

func TestTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newLockOwner()
		var timer Timer
		ran := ""
		o.Do(func(c *Conn) {
			timer.Set(c, time.Second, func() { ran += "replaced" })
			timer.Set(c, time.Second, func() { ran += "due" })
		})
		time.Sleep(time.Minute)
		o.Do(func(c *Conn) {
			if timer.Running() {
				t.Error("it runs after it has expired")
			}
			timer.Set(c, time.Second, func() { ran += "stopped while it waited for the lock" })
			o.waiting = timer.Stop
		})
		time.Sleep(time.Minute)
		synctest.Wait()
		if ran != "due" {
			t.Errorf("ran %q, want due", ran)
		}
	})
}
