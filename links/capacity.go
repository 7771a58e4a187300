package links

import "time"

const (
	// A sender that uses up its capacity within fastCycle gains from larger batches. One that takes
	// longer than slowCycle is not limited by its credit.
	fastCycle = int64(50 * time.Millisecond)
	slowCycle = int64(2 * time.Second)
	// pauseShare divides a cycle to give the pause that shows a sender waiting for credit.
	pauseShare = 8
)

// A cycle lasts until as many deliveries are done with as the link's capacity is.
type cycle struct {
	done    int64 // deliveries that were done with when it began
	began   int64 // clock.Now
	arrival int64 // when messages arrived last
	pause   int64 // the longest time between two arrivals
}

func (c *cycle) arrived(now int64) {
	if c.arrival == 0 {
		c.began, c.arrival = now, now
	}
	c.pause, c.arrival = max(c.pause, now-c.arrival), now
}

// creditLimited reports whether more credit would have helped: the sender is fast, or it sends in
// bursts, as a distant one does that waits for each flow.
func (c *cycle) creditLimited(now int64) bool {
	took := now - c.began
	return took <= fastCycle || took <= slowCycle && c.pause*pauseShare >= took
}

// adaptCapacity doubles the capacity while the sender needs it and the receivers keep up. Credit is
// never taken back, so a sender that does not need more gets none: that bounds what it can
// send after the last receiver has left.
func (r *Receiver) adaptCapacity() {
	limit, done := int64(r.budgets.MostCapacity), int64(r.Counters.Deliveries)-r.open.Load()
	if limit == 0 || r.anonymous || done-r.cycle.done < r.most {
		return
	}
	now, base := r.Conn().Now, int64(r.budgets.Capacity)
	switch all, waiting := r.most*r.size.bytes, r.bytes.Load(); {
	case 4*waiting >= 3*all:
		r.most = base
	case !r.peer.Router && !r.cycle.creditLimited(now):
		r.most = max(r.most-r.most/4, base)
	case 2*waiting <= all:
		r.most = min(2*r.most, limit)
	}
	r.cycle = cycle{done: done, began: now, arrival: r.cycle.arrival}
}
