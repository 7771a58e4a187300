package buffers

import (
	"math"
	"math/bits"
	"sync/atomic"
)

// A Pool is the memory of one router: its limit, what its Holders have of it, and the window pool.
//
// The nil Pool is that of the process. It counts the bytes of all other Pools too, since its limit is that of the
// process. The functions of this package that are named like methods of Pool apply to it.
type Pool struct {
	limit     atomic.Int64 // bytes; 0 for none
	rest      atomic.Int64 // what the process needs for everything else
	holders   atomic.Int64 // how many there are
	footprint atomic.Int64 // bytes that they need for being there

	inUse   counter // bytes in Chunks
	charged counter // what holders are charged with, besides Chunks

	overflow  atomic.Int64 // bytes; see Holder.CountOverflow
	committed atomic.Int64 // bytes; see Holder.Commit

	waiting waiters
	earners earners
	windows windowPool
}

var process Pool

// orProcess returns p, or for nil the Pool of the process.
func (p *Pool) orProcess() *Pool {
	if p == nil {
		return &process
	}
	return p
}

// SetLimit sets how much memory may be in use, in bytes; 0 for no limit. It must leave room for
// what has not been collected, and for what the runtime needs.
func (p *Pool) SetLimit(n int64) {
	p = p.orProcess()
	p.limit.Store(n)
	p.inUse.flush()
	p.charged.flush()
}

// slack is that of the pool's counters. It keeps each estimate within a thousandth of the limit.
func (p *Pool) slack() int64 {
	if n := p.limit.Load(); n != 0 {
		return min(n>>10>>bits.Len(uint(stripeCount-1)), maxSlack)
	}
	return maxSlack
}

// Limit is what SetLimit has set.
func (p *Pool) Limit() int64 { return p.orProcess().limit.Load() }

// InUse is the number of bytes in Chunks that are referenced by somebody.
func (p *Pool) InUse() int64 { return p.orProcess().inUse.sum() }

// Charged is the number of bytes that are charged to holders, besides those in Chunks.
func (p *Pool) Charged() int64 { return p.orProcess().charged.sum() }

// charge counts n bytes that are in no Chunk.
func (p *Pool) charge(s stripe, n int64) {
	if process.charged.add(s, n, process.slack()); p != &process {
		p.charged.add(s, n, p.slack())
	}
}

// Free is about what the limit leaves; below zero if more is in use. Without a limit it means
// nothing.
func (p *Pool) Free() int64 {
	p = p.orProcess()
	return p.limit.Load() - p.inUse.estimate() - p.charged.estimate() - p.rest.Load()
}

// minSpare is about what a few hundred connections need that hold little.
const minSpare = 10 << 20

// Available is Free without the spare memory, which is kept for those who hold little. That is a quarter of the limit, or
// up to two fifths of a small one.
func (p *Pool) Available() int64 { return p.Free() - spare(p.Limit()) }

func spare(limit int64) int64 { return max(limit/4, min(limit/5*2, minSpare)) }

// Share is how much each Holder may have, and each place where messages wait whose senders may
// have gone.
func (p *Pool) Share() int64 {
	if p.Limit() == 0 {
		return math.MaxInt64
	}
	return p.orProcess().share()
}

// share is how much each Holder may have. It is a quarter of what is free, and falls faster towards the end, so that heavy
// holders leave the spare memory alone. In any case a quarter of the limit is divided among them, or half if they are many.
// That falls to a quarter once the spare memory is in use, and nobody is ever left without anything.
func (p *Pool) share() int64 {
	most, free, n := p.limit.Load(), p.Free(), max(p.holders.Load(), 1)
	least, available := max(most/(4*n), most/(2*max(n, fewHolders))), free-spare(most)
	if available < 0 {
		least /= 4
	}
	return max(min(free/4, available/2), least, alwaysBytes)
}

// Short tells whether only the spare memory is left.
func (p *Pool) Short() bool { return p.Limit() != 0 && p.Available() < 0 }

// Crowded tells whether there are so many holders that what each may always have is more than a quarter of the limit.
func (p *Pool) Crowded() bool {
	n := p.Limit()
	return n != 0 && p.orProcess().holders.Load() > n/(4*alwaysBytes)
}

// holderBytes is about what the process needs for a peer that does nothing.
const holderBytes = 14 << 10

// Full tells whether there is no room for another Holder. All of them may need three quarters of the limit for being there, so
// that those who work go on.
func (p *Pool) Full() bool {
	n := p.Limit()
	return n != 0 && p.orProcess().footprint.Load() > n/4*3 || p.Exhausted()
}

// Exhausted tells whether too much is in use beyond the limit.
func (p *Pool) Exhausted() bool { return p.exhaustedBy(0) }

// exhaustedBy is Exhausted if so many bytes more were in use.
func (p *Pool) exhaustedBy(more int64) bool {
	n := p.Limit()
	return n != 0 && p.Free()-more < -n/4
}
