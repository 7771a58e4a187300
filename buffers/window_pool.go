package buffers

import "time"

const (
	// maxWindowPool is the size of the window pool in bytes, unless the memory limit is low.
	maxWindowPool = 48 << 20
	// windowPoolShare divides Limit to give the size of the window pool when the memory limit is low.
	windowPoolShare = 5
	// holdStep is the granularity in bytes with which waiting bytes are charged.
	holdStep = 128 << 10
	// expiryInterval is the least time between two searches for idle windows.
	expiryInterval = int64(100 * time.Millisecond)
)

// A windowPool lends the memory for the growth of all Windows of a router. A window gets at most half of the bytes that the
// other windows leave, so stalled windows never take everything and busy ones converge on equal shares. There is no timer:
// the loans of idle windows expire during calls of lend and Pool.WindowPool.
//
// An irrevocable grant stays charged for as long as its peer is idle. Such windows are confined to two
// thirds of the pool, so that they cannot starve the others.
type windowPool struct {
	mu          mutex[windowPool]  // guards the fields below, and all changes of loans
	used        int64              // bytes charged for all loans
	irrevocable int64              // the part of used that irrevocable windows have
	loans       map[*loan]struct{} // the loans that can expire
	searched    int64              // when expire last searched for idle windows
}

// A loan is the part of the window pool that one Window has borrowed.
type loan struct {
	pool          *Pool // not nil
	lent, expires int64
	held          int64 // the part of claimed that is charged
	irrevocable   bool
	// Only the window's owner changes these, and so may read them without the lock.
	claimed int64 // the latest argument of Window.Hold, rounded up to holdStep
	refused bool  // the latest request was not granted in full
}

func (l *loan) charge() int64 { return max(l.lent, l.held) }

// WindowPool returns how many bytes of the window pool are in use, and its size.
func (p *Pool) WindowPool(now int64) (used, size int64) {
	w := &p.orProcess().windows
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expire(now)
	return w.used, p.windowPoolSize()
}

func (p *Pool) windowPoolSize() int64 {
	if n := p.Limit(); n != 0 {
		return min(n/windowPoolShare, maxWindowPool)
	}
	return maxWindowPool
}

// share returns the maximum bytes that the pool can spare for l.
func (p *windowPool) share(l *loan) int64 {
	size := l.pool.windowPoolSize()
	n := (size - p.used + l.charge()) / 2
	if l.irrevocable {
		n = min(n, (size*2/3-p.irrevocable+l.charge())*3/4)
	}
	return max(n, 0)
}

// lend sets the loan to as much of want as the pool can spare, and returns that.
func (p *windowPool) lend(l *loan, want, now, expires int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expire(now)
	n := min(want, p.share(l))
	if l.pool.Short() {
		n = 0
	}
	l.expires = expires
	l.refused = n < want
	p.set(l, n, max(l.held, min(l.claimed, n)))
	return n
}

func (p *windowPool) hold(l *loan, n int64) {
	if n = (max(n, 0) + holdStep - 1) / holdStep * holdStep; n == l.claimed {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	l.claimed = n
	p.set(l, l.lent, min(n, max(l.charge(), p.share(l))))
}

func (p *windowPool) repay(l *loan) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.set(l, 0, 0)
}

func (p *windowPool) set(l *loan, lent, held int64) {
	more := max(lent, held) - l.charge()
	p.used += more
	if l.irrevocable {
		p.irrevocable += more
	}
	l.lent = lent
	l.held = held
	if lent > 0 {
		if p.loans == nil {
			p.loans = make(map[*loan]struct{})
		}
		p.loans[l] = struct{}{}
	} else {
		delete(p.loans, l)
	}
}

func (p *windowPool) expire(now int64) {
	if max(now-p.searched, p.searched-now) < expiryInterval {
		return
	}
	p.searched = now
	for l := range p.loans {
		if now >= l.expires {
			p.set(l, 0, l.held)
		}
	}
}
