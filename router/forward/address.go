package forward

import (
	"sync/atomic"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/base/lock"
)

// An Address matches deliveries with destinations. This file is the path of a message,
// from top to bottom:
//
//	Forward ─► resolvers ─► enqueue ─► forward ─► choose ─► bind ─► flush
//	                                      │          ▲
//	                                      ▼          │
//	                                     wait ─► match, step
//
// What the path needs to know is in parts that look after themselves. The lock guards
// them, too.
type Address struct {
	Key   string
	known string // what other routers call it
	Treatment
	Stats Stats
	hooks Hooks

	visited  atomic.Int64 // when Visit was called last, by clock.Now; 0 for never
	retained atomic.Int64 // bytes kept for another attempt

	mu lock.Mutex[Address] // guards the fields below, but for what is atomic

	progress progressCheck

	active      bool  // it is in hooks.Active
	hasFallback bool  // constant
	suspended   bool  // see dormant.go
	indirect    uint8 // sweeps for which it still has an indirect sender (indirect.go)
	activeIndex int32 // in hooks.Active; guarded by the lock of the set

	came    uint64         // messages so far
	dests   destinations   // who is there, and whose turn it is
	touched []*Destination // of them, those with bindings that are not in their queues yet
	senders senders        // who sends to the address, and the gate that keeps them from it
	waits   waiting        // what waits
	sides   sides          // of edge connections

	discoverBy atomic.Int64 // until when senders wait to hear of receivers beyond the uplink; 0 if they do not

	// Each is nil for an address that does without it.
	multicast *multicast              // messages for all destinations
	selection *selection              // filters of the destinations
	streams   *streams                // incomplete messages that fork
	replies   *replies                // of services, to a client
	share     *sharing                // credit between sluice routers
	metering  *metering               // credit over edge connections
	topic     *topicState             // of a topic, or of the hidden address of a subscription
	twin      atomic.Pointer[Address] // the fallback, or the address that this one is for
	resolvers optionalResolvers       // bindings to other addresses, and implicit subscriptions
}

// NewAddress returns an address without links.
func NewAddress(key string, t Treatment, h Hooks) *Address {
	name, _ := address.ParseKey(key)
	a := &Address{Key: key, known: name.Known(), Treatment: t, hooks: h}
	switch {
	case t.Distribution == Multicast:
		a.multicast = &multicast{a: a}
	case forReplies(key):
		a.replies = &replies{a: a}
	}
	a.senders.gate.Store(uint32(links.GateClosed))
	return a
}

// NeedsTo implements links.Forwarder.
func (a *Address) NeedsTo() bool { return false }

// Gathers implements links.Forwarder: a message that is not complete keeps others
// from its receiver, or on the way to another router needs a link to itself.
func (a *Address) Gathers() bool { return true }

// Forward implements links.Forwarder.
func (a *Address) Forward(r *links.Receiver, batch []*links.Delivery) {
	a.countIngress(r, batch, false)
	if !a.resolves() {
		a.enqueue(batch, r.Conn())
		return
	}
	p := newDispatcher(r, a)
	p.route(a, batch)
	p.close()
}

// enqueue is the only way into an address. It takes deliveries or shares. It returns the address that has
// them if that is over its high mark: a, or its twin.
func (a *Address) enqueue(batch []*links.Delivery, by *transport.Conn) (full *Address) {
	a.mu.Lock()
	if a.suspended {
		return a.enqueueAtSuccessor(batch, by)
	}
	if a.selection != nil || a.subscriber().screens() || a.backlog().len() > 0 {
		return a.enqueueFiltered(batch, by)
	}
	return a.admit(batch, nil, by)
}

// admit is the rest of enqueue, once the filters have been evaluated, if there are any. It unlocks the address.
func (a *Address) admit(batch []*links.Delivery, filters *evaluation, by *transport.Conn) (full *Address) {
	freed := false // reserved credit, which others take if the message does not
	if filters != nil {
		batch, freed = filters.apply(a, batch, by)
	}
	if len(a.dests.list) == 0 {
		a.mu.Unlock()
		return a.reroute(batch, by)
	}
	a.activate()
	a.dests.run = run{rest: int32(links.Messages(batch))}
	for _, d := range batch {
		if d.Metered && a.arrivedMetered(d, by) {
			freed = true
		}
		if filters != nil {
			a.forwardFiltered(d, filters, by)
		} else {
			a.forward(d, by)
		}
	}
	if !a.flush(by) || freed || a.share.supplies() && a.share.supply.Renews() {
		a.match(by)
	}
	if a.Gate() == links.GateFull {
		full = a
	}
	a.unlock(by)
	return full
}

// arrivedMetered accounts for d, which has come on the credit of a link with a meter. It reports whether that
// has freed credit of a receiver.
func (a *Address) arrivedMetered(d *links.Delivery, by *transport.Conn) (freed bool) {
	if a.metering == nil {
		return false
	}
	from := a.laneOf(d).source
	return from != nil && from.arrived(d.Len(), by)
}

// arrivedByName accounts for d, which a partner has sent to this router.
func (a *Address) arrivedByName(l *lane, d *links.Delivery, by *transport.Conn) {
	a.shares().lend(by).Arrived(now(by), l.router, d.Len(), d.OnCredit(), creditSize(d))
	if a.share.supply.Starved(now(by)) {
		d.From().NoteStarved(by)
	}
}

// forward brings a message to its destinations, or lets it wait. Messages that have come together
// are shared out.
func (a *Address) forward(d *links.Delivery, by *transport.Conn) {
	a.enter(d)
	if a.multicast != nil {
		a.multicast.forward(d, by)
		return
	}
	if d.AwaitsOrder() && !a.track(d) && a.Key[0] == byte(address.Mobile) {
		a.dropDuplicate(d, by)
		return
	}
	l := a.laneOf(d)
	if l.router != nil {
		a.arrivedByName(l, d, by)
	}
	if s := a.subscriber(); s.behind() {
		s.skip(l, d, by)
		return
	}
	if l.ahead(a.priorityOf(d)) {
		a.wait(l, newEntry(d), by)
		return
	}
	for {
		s := a.choose(l, d, by)
		if s == nil {
			a.stay(l, d, by)
			return
		}
		if d.Shares() > 0 {
			d = a.branch(d, by)
		}
		goes := true
		if a.takesRun(s, d) {
			goes = a.bindRun(l, d, s, by) != nil
		} else {
			one := d.Next(by)
			if goes = a.bind(l, one, s, by); !goes {
				a.wait(l, newEntry(one), by)
			}
			if one == d {
				return
			}
		}
		switch {
		case d.Left() == 0:
			d.Release()
			return
		case !goes:
			a.wait(l, newEntry(d), by)
			return
		}
	}
}

// enter makes d a delivery of the address, unless it is a share of one that others have too.
func (a *Address) enter(d *links.Delivery) {
	if d.Shares() == 0 {
		d.AssignTo(a, a.came, a.Priority)
		a.senders.streamed = a.senders.streamed || !d.Complete()
	}
	a.came += uint64(d.Len())
}

// branch turns a share into a delivery of the address.
func (a *Address) branch(share *links.Delivery, by *transport.Conn) *links.Delivery {
	d := a.subscriber().own(share.NextBranch(by))
	a.enter(d)
	return d
}

// stay is for a message that nobody can take now.
func (a *Address) stay(l *lane, d *links.Delivery, by *transport.Conn) {
	switch e := newEntry(d); {
	case a.dests.nowhere(l):
		a.dropLater(e, causeNoReceiver)
	case a.share.misplaced(l, d, by), a.share.followsReturn(l, d, by):
		a.share.gaveBack(l, d.Left())
		a.drop(e, causeReturned, by)
	default:
		a.wait(l, e, by)
	}
}

// choose returns the destination for d, which is in l; nil if there is none now.
func (a *Address) choose(l *lane, d *links.Delivery, by *transport.Conn) *Destination {
	if a.dests.partners > 0 {
		a.shares().ask()
	}
	if a.share.awaitsReturn(l, by) || a.streams.recalls() && !l.Ordered {
		return nil
	}
	a.share.reserve(l, by)
	if a.Distribution == Closest && (len(a.dests.list) != 1 || a.metering == nil) { // a sole edge router takes bursts
		return a.dests.closest(l, d, a.share)
	}
	return a.dests.balanced(l, d, a.share)
}

// bind gives d to s, and takes the caller's reference. If there is no way to s now, it
// returns false, and does neither.
func (a *Address) bind(l *lane, d *links.Delivery, s *Destination, by *transport.Conn) bool {
	if d.NeedsPlace() && !s.Relays() {
		if dealt, left := a.bindOrdered(l, d, s, by); dealt {
			return left
		}
	}
	if a.streams.relayedTo(s, d); s.Slow() {
		d.Compact()
	}
	if s.partner != nil {
		return a.sendTo(s, l, d, by)
	}
	c := s.Bind(d, by, a.keep(s, d))
	if c == nil {
		return false
	}
	a.bound(s, 1, c.Apart(), by)
	a.took(s, l, 1, by)
	return true
}

// takesRun tells whether s can take several messages of d together.
func (a *Address) takesRun(s *Destination, d *links.Delivery) bool {
	return d.Len() > 1 && s.credit() > 0 && s.TakesRun(d)
}

// bindRun gives the next messages of d to s: as many in a row as it is due, and has room for. It returns
// their copy; nil if there is no way to s now.
func (a *Address) bindRun(l *lane, d *links.Delivery, s *Destination, by *transport.Conn) *links.Copy {
	c := s.BindSome(d, a.share.free(s, l, a.dests.inARow(s, d.Left())), by, a.keep(s, d))
	if c == nil {
		return nil
	}
	n := c.Len()
	a.dests.gave(n - 1)
	if s.partner != nil {
		a.address(s, c, s.ledger.Use(n), by)
	}
	a.bound(s, n, c.Apart(), by)
	a.took(s, l, n, by)
	return c
}

// Bounds of what an address keeps for edge connections whose outcomes do not come.
const (
	maxKeptBytes    = 64 << 20
	maxKeptMessages = 1 << 15 // for each connection
)

// keep tells for which case d is kept once it has been sent to s. What is kept for the loss of a receiver
// needs no bound here: a destination that has reached its quota has no room.
func (a *Address) keep(s *Destination, d *links.Delivery) links.Keep {
	switch {
	case a.Redeliver && a.topic != nil && !d.Presettled() && d.Complete(): // a shared subscription
		return links.KeepForRefusal
	case a.Redeliver && !d.Settled() && d.Complete(), s.KeepsForRollback(d):
		return links.KeepForLoss
	case s.Prefetches(d) && s.Load() < maxKeptMessages:
		return links.KeepForRelease
	case s.partner != nil, s.far() && d.Settled() && d.Complete():
		return links.KeepForReturn
	case s.side != nil && !s.far() && s.Link().Reports() && a.affordsKeeping(s, d):
		return links.KeepForReturn
	case d.AwaitsBroker() && d.Complete() && (s.far() || s.side != nil) && a.retained.Load() < maxKeptBytes:
		return links.KeepForReturn
	}
	return links.KeepNot
}

// affordsKeeping applies the bounds for edge connections. A recalled stream is exempt: it has been kept until now,
// and may have to come back to its place.
func (a *Address) affordsKeeping(s *Destination, d *links.Delivery) bool {
	return a.retained.Load() < maxKeptBytes && s.Load() < maxKeptMessages || d.NeedsPlace() && !d.AwaitsOrder()
}

// bound notes that n messages have been bound to s, and will leave with its batch.
func (a *Address) bound(s *Destination, n int, apart bool, by *transport.Conn) {
	if s.Batched() == n {
		a.touched = append(a.touched, s)
	}
	a.metering.touchSide(s.side)
	if !apart {
		s.takeCredit(n, by)
	}
}

// flush moves what has been bound to the queues of the links. If a link has gone meanwhile,
// its messages wait again, and flush returns false.
func (a *Address) flush(by *transport.Conn) (all bool) {
	all = true
	for i := 0; i < len(a.touched); i++ { // more may come
		s := a.touched[i]
		a.touched[i] = nil
		a.Stats.bound(s, s.Batched())
		if lost := s.Flush(by); lost.Len() > 0 {
			a.takeBack(s, lost, by)
			all = all && a.multicast != nil
		}
	}
	a.touched = a.touched[:0]
	return all
}

// match gives what waits to destinations with capacity.
func (a *Address) match(by *transport.Conn) {
	for {
		a.dests.run = run{rest: a.waits.count}
		a.waits.unstick()
		for {
			l := a.waits.first(a.share, a.metering)
			a.share.grant(l, by)
			if l == nil {
				break
			}
			if !a.step(l, by) {
				a.waits.pass(l)
			}
		}
		if a.flush(by) {
			break
		}
	}
	a.recallStranded(by)
	if a.waits.sweep(fewLanes); buffers.Poisoned {
		a.checkEdgeLanes()
	}
	a.watermark(by)
}

// step gives the next delivery of a lane away, if it can.
func (a *Address) step(l *lane, by *transport.Conn) bool {
	d := l.head()
	s := a.choose(l, d, by)
	if s == nil {
		a.refuse(l)
		return false
	}
	if l.isRequest() {
		l.source.reserve(s, by)
		return true
	}
	if why, is := useless(d, by); is {
		e := a.pop(l)
		a.share.gaveBack(l, int(e.left))
		a.dropLocked(e, why, by)
		return true
	}
	if d.Shares() > 0 {
		d = a.branch(d, by)
		a.exchangeHead(l, d)
	}
	if a.takesRun(s, d) {
		c := a.bindRun(l, d, s, by)
		if c != nil {
			a.gave(l, c.Len(), c.Size())
		}
		return c != nil
	}
	d = a.popOne(l, by)
	if a.bind(l, d, s, by) {
		return true
	}
	a.putBack(l, []entry{newEntry(d)})
	return false
}

// fill gives what waits to s, which can take more.
func (a *Address) fill(s *Destination, by *transport.Conn) {
	if a.multicast != nil {
		a.multicast.fill(s, by)
		return
	}
	// Where messages take no credit, matching also has s tell of room again.
	if a.waits.count > 0 && (s.credit() > 0 || s.partner == nil && !s.takesCredit) || a.share.supplies() {
		if s.drains {
			a.dests.drains = s
		}
		a.match(by)
		a.dests.drains = nil
	}
}

// unlock unlocks the address, and then does what must not be done under its lock. Other
// routers are told of credit at the end of the batch (Exchange.Speaks).
func (a *Address) unlock(by *transport.Conn) {
	dropping := a.waits.dropping
	if dropping != nil {
		a.waits.dropping = nil
	}
	a.metering.update(by)
	speaks := a.share.speaks(by)
	a.activateIfWaiting()
	a.mu.Unlock()
	if dropping != nil {
		for _, each := range *dropping {
			a.drop(each.entry, each.cause, by)
		}
	}
	if speaks {
		a.hooks.Exchange.Speaks(a, by)
	}
}

// phase is that of the address, as in its key; '0' for one without.
func (a *Address) phase() byte {
	if a.Key[0] == byte(address.Mobile) {
		return a.Key[1]
	}
	return address.PhaseDefault
}

// Forsake tells that the link for which the address was acquired will not be attached.
func (a *Address) Forsake() { a.hooks.left(a) }

// Kept implements links.Address.
func (a *Address) Kept(n int64) { a.retained.Add(n) }

// Expired implements links.Address.
func (a *Address) Expired(d *links.Delivery, n int) {
	a.Stats.undelivered(d, n, DropExpired)
}

// now is the time of what is being handled on by's connection.
func now(by *transport.Conn) int64 {
	if by != nil && by.Now != 0 {
		return by.Now
	}
	return clock.Now()
}
