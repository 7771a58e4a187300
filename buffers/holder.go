package buffers

import (
	"math"
	"sync/atomic"
)

// A Holder is somebody for whom memory is held: the peer of one connection. The bytes that
// it has sent count here while they are in a Chunk, and so does what else it has caused, as
// far as its connection charges that.
//
// If the process has a limit (SetLimit), a Holder may have a quarter of what is free. One that
// takes all that it can get leaves four fifths of the limit to others. If there are many of
// them, each can get less, and some is always free. So those who hold the most wait, and
// whoever holds little goes on. There is no list to search: a Holder compares two numbers.
//
// All methods may be called from anywhere, and on nil, which may have everything.
type Holder struct {
	held     atomic.Int64
	reserved atomic.Int64 // see Reserve
	mark     atomic.Int64 // of held: waiting ends when it has fallen to this; -1 if nobody waits

	trusted bool
	wake    func()
}

// alwaysBytes is what every Holder may have, however little is free: enough to log in, and
// to ask management what is wrong.
const alwaysBytes = 32 << 10

// noMark is the mark of a Holder that does not wait.
const noMark = -1

// NewHolder returns the Holder of a connection, which calls Close when it has ended. Wake is
// called when Wait has returned true and there may be room. It is called without locks, and
// must not block. A trusted one never waits: its peer is a router, to which this one has
// promised to take what it sends.
func NewHolder(trusted bool, wake func()) *Holder {
	h := &Holder{trusted: trusted, wake: wake}
	h.mark.Store(noMark)
	holders.Add(1)
	return h
}

// Close says that the peer has gone. What it has left behind still counts.
func (h *Holder) Close() {
	if h != nil {
		holders.Add(-1)
		h.endWait()
	}
}

// Charge counts n bytes that are in no Chunk, or with n below zero takes them off.
func (h *Holder) Charge(n int64) {
	if h != nil && n != 0 {
		charged.Add(n)
		h.add(n)
	}
}

// Reserve is Charge for bytes that only more input from the peer can free, and that have a bound of their own. They leave
// less for everybody, but do not use up the holder's share: it would wait for itself.
func (h *Holder) Reserve(n int64) {
	if h != nil && n != 0 {
		charged.Add(n)
		h.reserved.Add(n)
	}
}

func (h *Holder) add(n int64) {
	left := h.held.Add(n)
	if n < 0 && left <= h.mark.Load() && h.endWait() {
		go h.wake() // the caller may hold any lock
	}
}

// Held is the number of bytes that count here.
func (h *Holder) Held() int64 {
	if h == nil {
		return 0
	}
	return h.held.Load() + h.reserved.Load()
}

// unbounded tells whether the holder may have everything.
func (h *Holder) unbounded() bool { return h == nil || h.trusted || limit.Load() == 0 }

// Room is how many bytes more the holder may have; below zero if it has too many.
func (h *Holder) Room() int64 {
	if h.unbounded() {
		return math.MaxInt64
	}
	return share() - h.held.Load()
}

// fewHolders is how many holders count at least: few connections get large windows.
const fewHolders = 32

// Promise is how many bytes the holder may be asked for at a time. All promises together are
// about half of the limit: everybody may send at once.
func (h *Holder) Promise() int64 {
	if h.unbounded() {
		return math.MaxInt64
	}
	return limit.Load() / (2 * max(holders.Load(), fewHolders))
}

// Tight tells whether the holder should be asked for nothing more: it has more than half of
// what it may have. The other half is for what it has been asked for before.
func (h *Holder) Tight() bool { return !h.unbounded() && 2*h.held.Load() > share() }

// Wait is Tight for somebody who has something to ask for, and does so later. Wake is called
// when there may be room.
func (h *Holder) Wait() bool {
	if !h.Tight() {
		return false
	}
	if h.Waits() {
		return true
	}
	waiting.mu.Lock()
	if waiting.all == nil {
		waiting.all = make(map[*Holder]struct{})
	}
	waiting.all[h] = struct{}{}
	h.mark.Store(h.held.Load() / 4 * 3)
	waiting.mu.Unlock()
	return h.Tight() || !h.endWait()
}

// Waits tells whether the holder waits for room.
func (h *Holder) Waits() bool { return h != nil && h.mark.Load() != noMark }

// endWait ends the wait. It returns false if the holder did not wait.
func (h *Holder) endWait() bool {
	if !h.Waits() {
		return false
	}
	waiting.mu.Lock()
	defer waiting.mu.Unlock()
	delete(waiting.all, h)
	return h.mark.Swap(noMark) != noMark
}

// waiters are the holders that wait for room. Their marks change under the lock.
type waiters struct {
	mu  mutex[waiters] // guards all
	all map[*Holder]struct{}
}

var waiting waiters

// Waiting tells whether any holder waits for room.
func Waiting() bool {
	waiting.mu.Lock()
	defer waiting.mu.Unlock()
	return len(waiting.all) > 0
}

// Relieve wakes the holders for which there is room again, because others have less.
func Relieve() {
	var ready []*Holder
	waiting.mu.Lock()
	for h := range waiting.all {
		if !h.Tight() {
			ready = append(ready, h)
		}
	}
	waiting.mu.Unlock()
	for _, h := range ready {
		if h.endWait() {
			h.wake()
		}
	}
}
