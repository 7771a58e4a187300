package links

import "time"

// An adaptiveWindow is the window of a hop where this router does not know the credit of
// the receivers. It follows the outcomes. The shortest time from a message to its outcome is
// measured, and the window is the number of outcomes in twice that time. So fast receivers
// always have enough, and slow ones hold little that others could take.
type adaptiveWindow struct {
	seen uint32 // Outlet.done when Widen was called last; guarded by the lock of the address

	mu       mutex[adaptiveWindow] // guards the fields below
	shortest int64                 // nanoseconds from the first transfer to the outcome; 0 if it is not known
	since    int64                 // when the counting began
	count    int32                 // outcomes since then
}

const (
	// leastWindow is the smallest window of a hop, and the first one.
	leastWindow = 16
	// leastCounted is for how long outcomes are counted at least: within less there
	// are too few.
	leastCounted = int64(10 * time.Millisecond)
)

// AdaptWindow has the window of a hop follow the outcomes, unless the hop has one of its
// own. It is called before anything is bound.
func (o *Outlet) AdaptWindow() {
	if o.hop.budgets.Capacity == 0 {
		o.adaptive = new(adaptiveWindow)
		o.window.Store(leastWindow)
	}
}

// adapt has the window follow the outcome of n messages, which were sent at the time sent.
func (o *Outlet) adapt(sent, now int64, n int32) {
	p := o.adaptive
	p.mu.Lock()
	defer p.mu.Unlock()
	if took := max(now-sent, 1); p.shortest == 0 || took < p.shortest {
		p.shortest = took
	}
	window := o.window.Load()
	if now-p.since >= max(p.shortest, leastCounted) {
		p.since, p.count = now, 0
		window -= window / 8
	}
	p.count += n
	o.window.Store(min(max(window, 2*p.count, leastWindow), o.maxWindow()))
	if o.pending.Load() <= 1 {
		p.shortest = 0 // the next message finds nothing before it, and perhaps another way
	}
}

// Widen lets a few messages more go to a hop from which nothing has come back since
// it was called last: some receivers settle many messages at a time, and wait until
// they have them. It tells whether it has done so. It is called every second, under
// the lock of the address.
func (o *Outlet) Widen() bool {
	p := o.adaptive
	if p == nil {
		return false
	}
	done := o.done.Load()
	came := done != p.seen
	p.seen = done
	p.mu.Lock()
	defer p.mu.Unlock()
	window := o.window.Load()
	if came || window >= hopWindow || o.Window() > 0 {
		return false
	}
	o.window.Store(min(window+leastWindow, hopWindow))
	return true
}
