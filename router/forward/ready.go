package forward

import "sync/atomic"

// ready are the receivers of this router that can take a message, in a heap: the one with
// the lowest load is first, and among equals the one whose last turn is longest ago. So the
// cost of a message does not grow with the receivers. Those without credit or room are not
// here. They come back when they have some (Destination.offer).
//
// A load rises only when the address binds a message. That is noticed when the receiver is
// first again. A load falls at any time, on any connection: hear puts that right.
type ready struct {
	heap   []rated
	steps  int                         // receivers looked at or moved: what it all costs
	fallen atomic.Pointer[Destination] // those whose load has fallen since hear was called last
}

// rated is a receiver with what was known of it when it got its place.
type rated struct {
	*Destination
	load uint32
	turn uint64
}

func (a *rated) before(b *rated) bool {
	return a.load < b.load || a.load == b.load && a.turn < b.turn
}

// put adds s, unless it is there.
func (h *ready) put(s *Destination) {
	if s.place != 0 {
		return
	}
	h.heap = append(h.heap, rated{s, s.watchedLoad(), s.turn})
	h.up(len(h.heap) - 1)
}

// drop takes s out, if it is there.
func (h *ready) drop(s *Destination) {
	if s.place == 0 {
		return
	}
	i, n := int(s.place-1), len(h.heap)-1
	last := h.heap[n]
	h.heap[n] = rated{}
	h.heap = h.heap[:n]
	s.place = 0
	if i < n {
		h.heap[i] = last
		h.down(h.up(i))
	}
}

// up and down move what is at i to its place, and return that.
func (h *ready) up(i int) int {
	e := h.heap[i]
	for i > 0 {
		parent := (i - 1) / 2
		if !e.before(&h.heap[parent]) {
			break
		}
		h.set(i, h.heap[parent])
		i = parent
	}
	h.set(i, e)
	return i
}

func (h *ready) down(i int) {
	e := h.heap[i]
	for {
		next := 2*i + 1
		if next >= len(h.heap) {
			break
		}
		if next+1 < len(h.heap) && h.heap[next+1].before(&h.heap[next]) {
			next++
		}
		if !h.heap[next].before(&e) {
			break
		}
		h.set(i, h.heap[next])
		i = next
	}
	h.set(i, e)
}

func (h *ready) set(i int, e rated) {
	h.steps++
	h.heap[i] = e
	e.place = int32(i + 1)
}

// hear puts those in their places whose load has fallen.
func (h *ready) hear() {
	if h.fallen.Load() == nil {
		return
	}
	for s := h.fallen.Swap(nil); s != nil; {
		next := s.fallen
		s.fallen = nil
		s.fell.Store(false) // from now on it is told again
		if s.place != 0 {
			i := int(s.place - 1)
			h.heap[i].load = s.watchedLoad()
			h.down(h.up(i))
		}
		s = next
	}
}

// LoadFell implements links.Destination.
func (s *Destination) LoadFell() {
	if s.catchesUp.Load() && s.catchesUp.Swap(false) {
		s.Link().Conn().PostFunc(nil, s.checkCaughtUp)
	}
	c := s.set.contest()
	if c == nil || s.fell.Swap(true) {
		return
	}
	h := &c.ready
	for {
		s.fallen = h.fallen.Load()
		if h.fallen.CompareAndSwap(s.fallen, s) {
			return
		}
	}
}

// settle returns the receiver that belongs at i, which is 0 or one of the two places below;
// nil if there is none.
func (h *ready) settle(i int) *rated {
	for i < len(h.heap) {
		h.steps++
		e := &h.heap[i]
		if e.left() <= 0 || e.AwaitRoom() {
			h.drop(e.Destination)
			continue
		}
		if e.currentLoad() <= e.load && e.Destination.turn == e.turn {
			return e
		}
		e.load, e.turn = e.watchedLoad(), e.Destination.turn
		h.down(h.up(i))
	}
	return nil
}

// first returns the receiver whose turn it is of those that may take what is in q.
func (h *ready) first(q *queue) (s *Destination) {
	h.hear()
	var passed []*Destination
	e := h.settle(0)
	for e != nil && (!q.may(e.Destination) || q.avoids(e.Destination)) { // such as those on the side where it has come from
		passed = append(passed, e.Destination)
		h.drop(e.Destination)
		e = h.settle(0)
	}
	if e != nil {
		s = e.Destination
	}
	for _, s := range passed {
		h.put(s)
	}
	return s
}

// next returns the lowest load of all but the first.
func (h *ready) next() uint32 {
	load := uint32(mostLoad)
	for i := 1; i <= 2; i++ {
		if e := h.settle(i); e != nil {
			load = min(load, e.load)
		}
	}
	return load
}

// mostLoad is more than any load.
const mostLoad = 1 << 31

// currentLoad is what counts when the address chooses: deliveries without an outcome, plus
// the cost of the way there, and much more while the destination waits for the rest of a
// message. Where the closest is chosen, only that counts.
func (s *Destination) currentLoad() (load uint32) {
	if s.set.distribution != Closest {
		load = s.Load() + s.cost
	}
	if s.Partial() {
		load += partialLoad
	}
	return load
}

// watchedLoad is the current load. LoadFell is called when it falls.
func (s *Destination) watchedLoad() uint32 {
	load := s.currentLoad()
	if load > 0 {
		s.WatchLoad()
		load = s.currentLoad() // it may have fallen just before
	}
	return load
}
