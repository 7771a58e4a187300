package buffers

import (
	"sync"
	"time"
)

const (
	// maxWindowPool is the size of the window pool in bytes, unless the memory limit is low.
	maxWindowPool = 48 << 20
	// windowPoolShare divides Limit to give the size of the pool then.
	windowPoolShare = 5
	// holdStep is the granularity in bytes with which waiting bytes are charged.
	holdStep = 128 << 10
	// expiryInterval is the least time between two searches for idle windows.
	expiryInterval = int64(100 * time.Millisecond)
)

// A windowPool pays for the growth of all Windows of the process. A window gets at most half of what
// the others leave, so stalled windows never take everything and busy ones converge on equal shares.
// Idle windows are found when somebody else asks: there is no timer.
type windowPool struct {
	mu       sync.Mutex // guards the fields below, and all changes of loans
	used     int64
	loans    map[*loan]struct{} // those that can expire
	searched int64
}

var growth = windowPool{loans: make(map[*loan]struct{})}

// A loan is what one Window has of the pool.
type loan struct {
	lent, expires int64
	// Only the window's owner changes these, and so may read them without the lock.
	held    int64
	refused bool
}

func (l *loan) charge() int64 { return max(l.lent, l.held) }

// WindowPool returns how many bytes of the window pool are in use, and its size.
func WindowPool(now int64) (used, size int64) {
	growth.mu.Lock()
	defer growth.mu.Unlock()
	growth.expire(now)
	return growth.used, windowPoolSize()
}

func windowPoolSize() int64 {
	if n := Limit(); n != 0 {
		return min(n/windowPoolShare, maxWindowPool)
	}
	return maxWindowPool
}

// lend sets the loan to as much of want as the pool can spare, and returns that.
func (p *windowPool) lend(l *loan, want, now, expires int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expire(now)
	n := min(want, max(windowPoolSize()-p.used+l.charge(), 0)/2)
	if Short() {
		n = 0
	}
	l.expires, l.refused = expires, n < want
	p.set(l, n)
	return n
}

func (p *windowPool) hold(l *loan, n int64) {
	if n = max(n, 0) / holdStep * holdStep; n == l.held {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used += max(l.lent, n) - l.charge()
	l.held = n
}

func (p *windowPool) repay(l *loan) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used -= l.charge()
	delete(p.loans, l)
}

func (p *windowPool) set(l *loan, lent int64) {
	p.used += max(lent, l.held) - l.charge()
	if l.lent = lent; lent > 0 {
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
			p.set(l, 0)
		}
	}
}
