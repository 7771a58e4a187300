package transport

import "sluice/amqp"

// An Unsettled is a delivery that one side of a session has not yet settled, or several.
// It is implemented by the layer above.
type Unsettled interface {
	// Link is the link that the delivery is on.
	Link() Link
	// Disposed hands over what the peer said about the deliveries that the Disposition
	// names. It returns true when these are settled, and their places can go.
	Disposed(*Disposition) (settled bool)
	// Resolved hands over what the other end of incoming deliveries said, to be passed on
	// to the peer. It returns true likewise.
	Resolved(*Disposition) (settled bool)
	// Lost tells that the link or the session is gone, and n deliveries with it, from id on.
	Lost(id amqp.DeliveryNumber, n int)
}

// maxRing bounds the span of delivery-ids that the ring of a Table covers.
// A delivery that stays unsettled while this many later ones pass moves to the
// map, so that one forgotten delivery costs one map entry and not a window. While
// the ring is not sparse, it may grow up to mostRing: the map is slower.
const (
	maxRing  = 8192
	mostRing = 1 << 17
)

// sparse tells whether so few of n slots of the ring are in use that the map takes less memory.
func (t *Table) sparse(n int) bool { return 8*(t.count-len(t.old)) < n }

// A Table finds unsettled deliveries by delivery-id (§2.6.7): a ring for the
// recent ones, which come and go in order, and a map for the few left behind.
// Work is proportional to the range that is asked for, or to what is unsettled if that is less.
type Table struct {
	slots []Unsettled // slots[id%len] for base <= id < next; length is a power of two
	base  amqp.DeliveryNumber
	next  amqp.DeliveryNumber
	begun bool // next is the successor of the latest id
	count int
	old   map[amqp.DeliveryNumber]Unsettled
	steps int // ids that Range and All have looked at
}

// Len is the number of unsettled deliveries.
func (t *Table) Len() int { return t.count }

// Put enters u under id, which has not been entered before. Ids come in order
// but for stragglers: a delivery that waited in stage one is entered when its
// link pulls it, after later ones of other links. Neighbours may have the same u.
func (t *Table) Put(id amqp.DeliveryNumber, u Unsettled) {
	if t.begun && id.Less(t.next) {
		t.straggler(id, u)
		return
	}
	if t.base == t.next {
		if t.base, t.next = id, id; len(t.slots) > maxRing {
			t.slots = nil
		}
	}
	t.begun = true
	for int(t.next.Sub(t.base)) >= len(t.slots) {
		if n := len(t.slots); n >= maxRing && (n >= mostRing || t.sparse(n)) {
			t.retireOldest()
			continue
		}
		t.grow()
	}
	for t.next != id { // ids of settled deliveries in between
		t.slots[uint32(t.next)&uint32(len(t.slots)-1)] = nil
		t.next++
		if int(t.next.Sub(t.base)) >= len(t.slots) {
			t.retireOldest()
		}
	}
	t.slots[uint32(id)&uint32(len(t.slots)-1)] = u
	t.next = id + 1
	t.count++
}

func (t *Table) straggler(id amqp.DeliveryNumber, u Unsettled) {
	t.count++
	if !id.Less(t.base) {
		t.slots[uint32(id)&uint32(len(t.slots)-1)] = u
		return
	}
	if t.old == nil {
		t.old = make(map[amqp.DeliveryNumber]Unsettled)
	}
	t.old[id] = u
}

func (t *Table) grow() {
	n := max(16, 2*len(t.slots))
	slots := make([]Unsettled, n)
	for id := t.base; id != t.next; id++ {
		slots[uint32(id)&uint32(n-1)] = t.slots[uint32(id)&uint32(len(t.slots)-1)]
	}
	t.slots = slots
}

func (t *Table) retireOldest() {
	i := uint32(t.base) & uint32(len(t.slots)-1)
	if u := t.slots[i]; u != nil {
		if t.old == nil {
			t.old = make(map[amqp.DeliveryNumber]Unsettled)
		}
		t.old[t.base] = u
		t.slots[i] = nil
	}
	t.base++
}

// Get returns the delivery with this id, or nil.
func (t *Table) Get(id amqp.DeliveryNumber) Unsettled {
	if id.Sub(t.base) >= 0 && id.Less(t.next) {
		return t.slots[uint32(id)&uint32(len(t.slots)-1)]
	}
	return t.old[id]
}

// Replace has u stand for the delivery with this id, and returns what has done so until now;
// nil if the delivery is settled.
func (t *Table) Replace(id amqp.DeliveryNumber, u Unsettled) (was Unsettled) {
	if id.Sub(t.base) >= 0 && id.Less(t.next) {
		slot := &t.slots[uint32(id)&uint32(len(t.slots)-1)]
		if was = *slot; was != nil {
			*slot = u
		}
		return was
	}
	if was = t.old[id]; was != nil {
		t.old[id] = u
	}
	return was
}

// Remove forgets the delivery with this id.
func (t *Table) Remove(id amqp.DeliveryNumber) {
	if id.Sub(t.base) >= 0 && id.Less(t.next) {
		i := uint32(id) & uint32(len(t.slots)-1)
		if t.slots[i] != nil {
			t.slots[i] = nil
			t.count--
		}
		t.trim()
		return
	}
	if _, ok := t.old[id]; ok {
		delete(t.old, id)
		t.count--
	}
}

// trim moves base over what is settled.
func (t *Table) trim() {
	mask := uint32(len(t.slots) - 1)
	for t.base != t.next && t.slots[uint32(t.base)&mask] == nil {
		t.base++
	}
}

// A visit is told of n unsettled deliveries, from id on, for which u stands. It returns true
// if they are to be forgotten.
type visit func(id amqp.DeliveryNumber, n int, u Unsettled) bool

// Range calls f for the unsettled deliveries with first <= id <= last, in order
// of id for the recent ones, and removes those for which f returns true.
func (t *Table) Range(first, last amqp.DeliveryNumber, f visit) {
	if last.Less(first) {
		return
	}
	if n := int(last.Sub(first)) + 1; n < len(t.old) {
		t.steps += n
		for id := first; id != last+1; id++ {
			if u := t.old[id]; u != nil {
				t.applyOld(id, u, f)
			}
		}
	} else {
		t.steps += len(t.old)
		for id, u := range t.old {
			if !id.Less(first) && !last.Less(id) {
				t.applyOld(id, u, f)
			}
		}
	}
	t.rangeRing(first, last, f)
}

// rangeRing is Range for the recent ones.
func (t *Table) rangeRing(first, last amqp.DeliveryNumber, f visit) {
	if t.base == t.next {
		return
	}
	lo, hi := t.base, t.next
	if lo.Less(first) {
		lo = first
	}
	if (last + 1).Less(hi) {
		hi = last + 1
	}
	mask := uint32(len(t.slots) - 1)
	t.steps += max(int(hi.Sub(lo)), 0)
	for id := lo; id.Less(hi); {
		u, n := t.slots[uint32(id)&mask], 1
		if u == nil {
			id++
			continue
		}
		for end := int(hi.Sub(id)); n < end && t.slots[(uint32(id)+uint32(n))&mask] == u; {
			n++
		}
		if f(id, n, u) {
			for i := range uint32(n) {
				if slot := &t.slots[(uint32(id)+i)&mask]; *slot != nil {
					*slot = nil
					t.count--
				}
			}
		}
		id += amqp.DeliveryNumber(n)
	}
	t.trim()
	for n := int(t.next.Sub(t.base)); n > maxRing && t.sparse(n); n-- {
		t.retireOldest()
	}
}

// applyOld calls f for a delivery in the map, and removes it if f returns true.
func (t *Table) applyOld(id amqp.DeliveryNumber, u Unsettled, f visit) {
	if !f(id, 1, u) {
		return
	}
	if _, ok := t.old[id]; ok {
		delete(t.old, id)
		t.count--
	}
}

// All calls f for every unsettled delivery and removes those for which f
// returns true.
func (t *Table) All(f visit) {
	t.steps += len(t.old)
	for id, u := range t.old {
		t.applyOld(id, u, f)
	}
	t.rangeRing(t.base, t.next-1, f)
}

// Oldest is the unsettled delivery with the lowest id, nil if there is none.
func (t *Table) Oldest() (u Unsettled) {
	var lowest amqp.DeliveryNumber
	for id, o := range t.old {
		if u == nil || id.Less(lowest) {
			lowest, u = id, o
		}
	}
	for id := t.base; u == nil && id != t.next; id++ {
		u = t.slots[uint32(id)&uint32(len(t.slots)-1)]
	}
	return u
}
