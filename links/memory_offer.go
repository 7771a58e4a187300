package links

import (
	"slices"
	"sync/atomic"
	"time"

	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// This file is the receiving side of memory backpressure between sluice routers. It computes the memoryLimits that this
// router announces to a neighbouring router in flow frames: a limit on the bytes that the neighbour queues for the
// connection, and a limit on the bytes without an outcome per address. The neighbour stores them as an allowance, and
// applies them (memory_allowance.go).
//
// The limits follow the memory quota (buffers.Holder) of the connection. Messages in transit, which this router only
// relays, cannot be made to wait here. So the limits of the routers to which they are relayed, the onward limits, are
// included too.

// An offer holds the memoryLimits that this router sets for one neighbour. Its fields are guarded by the lock of the
// connection, unless they are atomic.
type offer struct {
	limits memoryLimits // the limits last chosen
	due    bool         // the next flow must carry the limits

	link   atomic.Pointer[Receiver] // the incoming link that is notified when onward limits change; nil if there is none
	onward atomic.Pointer[[]*feed]  // where the neighbour's messages are relayed to; copied on write
}

// A feed records that messages of one neighbour are relayed to another neighbour.
type feed struct {
	to   *allowance   // the limits of the neighbour that receives the messages
	last atomic.Int64 // when the last such message arrived, by clock.Now
}

const (
	// noLimitFrom is the size in bytes from which a limit is not worth enforcing, and counts as no limit.
	noLimitFrom = 1 << 30
	// The limit for one address is 1/addressShare of the available memory, so each address that stalls leaves a lower limit
	// for the next.
	addressShare = 64
	// minLimit is the lowest ordinary limit, in bytes.
	minLimit = 8 << 10
	// overrunLimit is the address limit for a neighbour that has nevertheless used up nearly all spare memory, because its
	// addresses were allowed to exceed their limits (see earnedBytes).
	overrunLimit = 1 << 10
	// feedIdle is the time without messages after which a feed ends, unless the onward router limits addresses.
	feedIdle = int64(10 * time.Second)
)

// reviseOffer recomputes the limits for the peer of the incoming link r, and schedules a flow if they have changed enough.
// It is called under the lock of the connection.
func (r *Receiver) reviseOffer() {
	o := r.peer.offer
	if o == nil || r.gone || r.ep == nil {
		return
	}
	if o.link.Load() == nil && r.carriesMany() {
		o.link.Store(r)
	}
	l := ownLimits(r.holder()).stricter(o.onwardLimits(r.Conn().Now))
	if differsEnough(l.queue, o.limits.queue) || differsEnough(l.address, o.limits.address) {
		o.limits = l
		o.due = true
	}
	if o.due {
		r.ep.WantFlow()
	}
}

// carriesMany reports whether r is a shared link from another router, which carries complete messages for any address.
func (r *Receiver) carriesMany() bool { return r.transit && r.forward.Gathers() }

// differsEnough reports whether a limit has changed enough to be worth a flow: the lower value is less than three quarters
// of the higher.
func differsEnough(a, b int64) bool { return 4*min(a, b) < 3*max(a, b) }

// encode adds the limits to f if they are due. The offer may be nil.
func (o *offer) encode(f *frames.Flow) {
	if o != nil && o.due {
		o.due = false
		o.limits.encode(f)
	}
}

// ownLimits returns the limits that follow from this router's own memory, for the connection whose memory quota is h.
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

// stricter returns the stricter value of each limit in l and other.
func (l memoryLimits) stricter(other memoryLimits) memoryLimits {
	stricter := func(a, b int64) int64 {
		if a == 0 || (b != 0 && b < a) {
			return b
		}
		return a
	}
	return memoryLimits{stricter(l.queue, other.queue), stricter(l.address, other.address)}
}

// onwardLimits returns the strictest limits of the routers to which the peer's messages are relayed. It ends the feeds to
// routers that set no limits, and the feeds that have been idle for feedIdle unless their router limits addresses.
func (o *offer) onwardLimits(now int64) (l memoryLimits) {
	for _, f := range loadList(&o.onward) {
		next := f.to.upstreamLimits()
		if next.queue == 0 || (next.address == 0 && now-f.last.Load() > feedIdle) {
			o.endFeed(f)
		} else {
			l = l.stricter(next)
		}
	}
	return l
}

// upstreamLimits returns the limits that a implies for the routers whose messages are relayed to its neighbour. If the
// queue limit is exceeded, they include an address limit. The limits widen by half at each hop, so that a limit which has
// travelled round a ring of routers does not keep itself in force.
func (a *allowance) upstreamLimits() memoryLimits {
	l := memoryLimits{a.queue.Load(), a.address.Load()}
	if l.queue != 0 && a.queued.Load() > l.queue {
		l = l.stricter(memoryLimits{address: max(l.queue/queueShare/queueShare, minLimit)})
	}
	l.queue = l.queue * 3 / 2
	l.address = l.address * 3 / 2
	if l.address >= noLimitFrom {
		l.address = 0
	}
	if l.queue >= noLimitFrom && l.address == 0 {
		return memoryLimits{}
	}
	l.queue = min(l.queue, noLimitFrom-1)
	return l
}

// recordFeed records that a message from the peer, which arrived at the time at, is relayed to the router that has set a.
// It may be called under any lock, and on a nil offer.
func (o *offer) recordFeed(a *allowance, at int64) {
	if o == nil || o.link.Load() == nil {
		return
	}
	for _, f := range loadList(&o.onward) {
		if f.to == a {
			f.last.Store(at)
			return
		}
	}
	f := &feed{to: a}
	f.last.Store(at)
	update(&o.onward, func(list []*feed) []*feed { return append(list, f) })
	update(&a.feeders.list, func(list []*offer) []*offer { return append(list, o) })
	if o.link.Load() == nil { // a concurrent call of leave may have missed the new feed
		o.endFeed(f)
	}
	o.notify(nil)
}

// endFeed removes f from the offer, and the offer from the feeders of the onward router.
func (o *offer) endFeed(f *feed) {
	update(&o.onward, func(list []*feed) []*feed { return without(list, f) })
	update(&f.to.feeders.list, func(list []*offer) []*offer { return without(list, o) })
}

// leave is called when the incoming link r has ended. If r is the offer's link, all feeds end. The offer may be nil.
func (o *offer) leave(r *Receiver) {
	if o != nil && o.link.CompareAndSwap(r, nil) {
		for _, f := range loadList(&o.onward) {
			o.endFeed(f)
		}
	}
}

// notify schedules a call of reviseOffer on the offer's connection. The caller holds the lock of by, which may be nil.
func (o *offer) notify(by *transport.Conn) {
	if r := o.link.Load(); r != nil {
		r.post(by, postCredit)
	}
}

// feeders lists the offers that depend on an allowance, and must be revised when it changes. The list is copied on write.
type feeders struct{ list atomic.Pointer[[]*offer] }

func (f *feeders) notify(by *transport.Conn) {
	for _, o := range loadList(&f.list) {
		o.notify(by)
	}
}

// loadList returns the list in p, which is copied on write and must not be modified. It is nil if none has been stored.
func loadList[T any](p *atomic.Pointer[[]T]) []T {
	if list := p.Load(); list != nil {
		return *list
	}
	return nil
}

// update atomically replaces the list in p with the result of applying change to a copy of it, so that readers need no
// lock. It may call change several times.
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
