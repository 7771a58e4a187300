package links

import (
	"slices"
	"sync/atomic"
	"time"

	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// An offer is the memoryLimits that this router sets for a neighbour (memory_allowance.go). They follow the Holder of the
// connection. Messages in transit wait for nothing here, so the limits of the routers that they go on to apply too.
// It is guarded by the lock of the connection, but for what is atomic.
type offer struct {
	limits memoryLimits
	due    bool // the next flow carries them

	link   atomic.Pointer[Receiver] // a shared link, which hears when onward limits change
	onward atomic.Pointer[[]*feed]
}

// A feed is the transit traffic from one neighbour to another.
type feed struct {
	to   *allowance
	last atomic.Int64 // when a message arrived
}

const (
	// noLimitFrom is the number of bytes from which a limit is not worth counting for.
	noLimitFrom = 1 << 30
	// addressShare divides the available memory to give the limit for one address. Each that stalls leaves less for the next.
	addressShare = 64
	// minLimit is the lowest limit in bytes.
	minLimit = 8 << 10
	// overrunLimit replaces it for a neighbour that has used up nearly all spare memory even so, since its addresses have earned much.
	overrunLimit = 1 << 10
	// feedIdle is the time without messages after which onward limits cease to apply.
	feedIdle = int64(10 * time.Second)
)

// reviseOffer tells the peer of new limits, if they differ enough.
func (r *Receiver) reviseOffer() {
	o := r.peer.offer
	if o == nil || r.gone || r.ep == nil {
		return
	}
	if o.link.Load() == nil && r.carriesMany() {
		o.link.Store(r)
	}
	l := ownLimits(r.holder()).within(o.onwardLimits(r.Conn().Now))
	if differs(l.queue, o.limits.queue) || differs(l.address, o.limits.address) {
		o.limits, o.due = l, true
	}
	if o.due {
		r.ep.WantFlow()
	}
}

// carriesMany reports whether the link brings another router's whole messages for any address.
func (r *Receiver) carriesMany() bool { return r.transit && r.forward.Gathers() }

// differs reports whether a change of a limit is worth a flow.
func differs(a, b int64) bool { return 4*min(a, b) < 3*max(a, b) }

// encode adds the limits to f if they are due. O may be nil.
func (o *offer) encode(f *frames.Flow) {
	if o != nil && o.due {
		o.due = false
		o.limits.encode(f)
	}
}

// ownLimits are what this router has memory for.
func ownLimits(h *buffers.Holder) (l memoryLimits) {
	share := h.Pool().Share()
	throttled := h.Throttle()
	if throttled {
		l.address = max(h.Pool().Available()/addressShare, minLimit)
		if limit := h.Pool().Limit(); h.Held() > limit/2 && h.Pool().Free() < limit/16 {
			l.address = overrunLimit
		}
	}
	if throttled || share/2 < noLimitFrom {
		l.queue = min(max(share/2, minLimit), noLimitFrom-1)
	}
	return l
}

// within returns the stricter of each limit.
func (l memoryLimits) within(other memoryLimits) memoryLimits {
	stricter := func(a, b int64) int64 {
		if a == 0 || b != 0 && b < a {
			return b
		}
		return a
	}
	return memoryLimits{stricter(l.queue, other.queue), stricter(l.address, other.address)}
}

// onwardLimits are those of the routers that the peer's messages go on to. It forgets those that get none any more.
func (o *offer) onwardLimits(now int64) (l memoryLimits) {
	for _, f := range o.feedList() {
		next := f.to.passedOn()
		if next.queue == 0 || next.address == 0 && now-f.last.Load() > feedIdle {
			o.endFeed(f)
		} else {
			l = l.within(next)
		}
	}
	return l
}

// passedOn is what the limits mean for the routers before this one. They are half as wide again at each hop, so that
// a limit which has gone round a ring does not keep itself in force.
func (a *allowance) passedOn() memoryLimits {
	l := memoryLimits{a.queue.Load(), a.address.Load()}
	if l.queue != 0 && a.queued.Load() > l.queue {
		l = l.within(memoryLimits{address: max(l.queue/queueShare/queueShare, minLimit)})
	}
	if l.queue, l.address = l.queue*3/2, l.address*3/2; l.address >= noLimitFrom {
		l.address = 0
	}
	if l.queue >= noLimitFrom && l.address == 0 {
		return memoryLimits{}
	}
	l.queue = min(l.queue, noLimitFrom-1)
	return l
}

func (o *offer) feedList() []*feed {
	if list := o.onward.Load(); list != nil {
		return *list
	}
	return nil
}

// feeds notes that a message of the peer, which has arrived at this time, goes on to the router that has set a. It may
// be called under any lock, and for nil.
func (o *offer) feeds(a *allowance, at int64) {
	if o == nil || o.link.Load() == nil {
		return
	}
	for _, f := range o.feedList() {
		if f.to == a {
			f.last.Store(at)
			return
		}
	}
	f := &feed{to: a}
	f.last.Store(at)
	update(&o.onward, func(list []*feed) []*feed { return append(list, f) })
	update(&a.feeders.list, func(list []*offer) []*offer { return append(list, o) })
	if o.link.Load() == nil { // leave may have missed it
		o.endFeed(f)
	}
	o.notify(nil)
}

func (o *offer) endFeed(f *feed) {
	update(&o.onward, func(list []*feed) []*feed { return without(list, f) })
	update(&f.to.feeders.list, func(list []*offer) []*offer { return without(list, o) })
}

// leave is called when r has gone. O may be nil.
func (o *offer) leave(r *Receiver) {
	if o != nil && o.link.CompareAndSwap(r, nil) {
		for _, f := range o.feedList() {
			o.endFeed(f)
		}
	}
}

// notify has the offer revised.
func (o *offer) notify(by *transport.Conn) {
	if r := o.link.Load(); r != nil {
		r.post(by, postCredit)
	}
}

// feeders are the offers that depend on an allowance.
type feeders struct{ list atomic.Pointer[[]*offer] }

func (f *feeders) notify(by *transport.Conn) {
	if list := f.list.Load(); list != nil {
		for _, o := range *list {
			o.notify(by)
		}
	}
}

// update replaces a list that others read without a lock by what change makes of a copy.
func update[T any](p *atomic.Pointer[[]T], change func([]T) []T) {
	for {
		var list []T
		old := p.Load()
		if old != nil {
			list = slices.Clone(*old)
		}
		if list = change(list); p.CompareAndSwap(old, &list) {
			return
		}
	}
}

// without removes the first x from list.
func without[T comparable](list []T, x T) []T {
	if i := slices.Index(list, x); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}
