package exchange

import (
	"math"

	"sluice/amqp/clock"
	"sluice/router/forward"
	"sluice/router/forward/internal/indexed"
)

// An alarm says that an address has something to do. An address may have several.
type alarm struct {
	address *forward.Address
	pos     int32 // in the heap
}

// alarms are ordered by when they are due, as a time of clock.Now.
type alarms struct{ heap indexed.Heap[*alarm] }

// add tells whether the new alarm is the first one.
func (l *alarms) add(a *forward.Address, at int64) (first bool) {
	added := &alarm{address: a}
	l.heap.Put(added, &added.pos, indexed.Key{at})
	_, earliest, _ := l.heap.First()
	return earliest[0] == at
}

// next takes out an address that is due; if none is, it returns when that will be.
func (l *alarms) next(now int64) (*forward.Address, int64) {
	first, due, ok := l.heap.First()
	if !ok {
		return nil, math.MaxInt64
	}
	if due[0] > now {
		return nil, due[0]
	}
	l.heap.Remove(&first.pos)
	return first.address, 0
}

// maxTicks is how many addresses are woken before their records are sent.
const maxTicks = 4 * mostRecords

// tick wakes the addresses that are due, and has their records share letters. It returns when the next one is due.
func (x *Exchange) tick() (next int64) {
	x.mu.Lock()
	x.ticking = true
	x.mu.Unlock()
	if x.rerouted.Swap(false) {
		x.repeatUnanswered()
	}
	x.mu.Lock()
	for range maxTicks {
		var a *forward.Address
		if a, next = x.alarms.next(clock.Now()); a == nil {
			break
		}
		x.mu.Unlock()
		a.Tick()
		x.mu.Lock()
	}
	speaking := x.speaking
	x.ticking, x.speaking = false, nil
	x.mu.Unlock()
	x.tell(speaking, nil)
	return next
}

// collect leaves what a has to say to tick, and returns false if that is not running.
func (x *Exchange) collect(a *forward.Address) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ticking {
		x.speaking = append(x.speaking, a)
	}
	return x.ticking
}
