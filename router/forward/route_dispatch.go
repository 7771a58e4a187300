package forward

import (
	"slices"
	"sync"
	"sync/atomic"

	"sluice/links"
)

// A dispatcher sorts one batch of a link by the addresses that its messages go to. Each address is then
// locked once, and gets its messages in the order of their arrival. The resolvers say where they go:
//
//	anonymous.go  the address that a message names
//	spread.go     the bindings of an exchange
//	topic_publish.go    the subscriptions to a topic
//	topic_publish_implicit.go
//	              the JMS subscriptions to an address without a section
//	fallback.go   the twin of an address without receivers
type dispatcher struct {
	r      *links.Receiver
	origin origin // nil for messages that are republished
	// resumes is set while messages come out of a publishBacklog.
	resumes *publishBacklog

	// sorts says that the batch is a client's, and large enough to be worth resolving each name once and merging runs.
	sorts bool
	names nameCache

	parcels   []parcel
	byAddress map[*Address]int
	// targets has the addresses of an edge router that bindings have led to (wayUp).
	targets map[*Address]boundTarget

	publication
	published publishedRun
}

// An origin is what a link sends to: an address, or the anonymous terminus.
type origin interface {
	// fed tells that messages of r have gone to an address that is over its high mark.
	fed(r *links.Receiver, full *Address)
	// sendUp takes what goes up from an edge router by a way of the link's own, and returns what is left for a.
	sendUp(p *dispatcher, a *Address, batch []*links.Delivery) (rest []*links.Delivery)
}

// A parcel holds the messages for one address.
type parcel struct {
	to    *Address
	batch []*links.Delivery
	open  bool // more messages may be merged into the last delivery
}

var dispatcherPool = sync.Pool{New: func() any {
	return &dispatcher{byAddress: map[*Address]int{}, targets: map[*Address]boundTarget{}}
}}

func newDispatcher(r *links.Receiver, from origin) *dispatcher {
	p := dispatcherPool.Get().(*dispatcher)
	p.r, p.origin = r, from
	return p
}

// close delivers what is left.
func (p *dispatcher) close() {
	p.flush()
	p.forgetTopic()
	clear(p.targets)
	p.names.reset()
	p.r, p.origin, p.resumes, p.sorts = nil, nil, nil, false
	dispatcherPool.Put(p)
}

// optionalResolvers are those that an address gets and loses while it is in use. Nearly all have none. They are changed
// under the lock of the address, and read without it.
type optionalResolvers struct{ current atomic.Pointer[resolverSet] }

type resolverSet struct {
	spread   *Spread
	implicit *implicitTopic
	// Messages wait to be published, and later ones must not overtake them (topic_publish_backlog.go).
	backlogs *publishBacklogs
}

func (r *optionalResolvers) load() resolverSet {
	if set := r.current.Load(); set != nil {
		return *set
	}
	return resolverSet{}
}

func (r *optionalResolvers) setSpread(x *Spread) {
	set := r.load()
	set.spread = x
	r.store(set)
}

func (r *optionalResolvers) setImplicit(x *implicitTopic) {
	set := r.load()
	set.implicit = x
	r.store(set)
}

func (r *optionalResolvers) setBacklogs(x *publishBacklogs) {
	set := r.load()
	set.backlogs = x
	r.store(set)
}

func (r *optionalResolvers) store(set resolverSet) {
	if set == (resolverSet{}) {
		r.current.Store(nil)
	} else {
		r.current.Store(&set)
	}
}

// resolves reports whether messages for the address may go to others.
func (a *Address) resolves() bool { return a.isTopic() || a.resolvers.current.Load() != nil }

// unattached reports whether messages come to a from a link that is not attached to it: an anonymous one, or that of
// an exchange. An edge router then may have no link up for a.
func (p *dispatcher) unattached(a *Address) bool { return p.r.Anonymous() || p.origin != origin(a) }

// route passes messages for a to its resolvers, and sorts them in.
func (p *dispatcher) route(a *Address, batch []*links.Delivery) {
	if x := a.resolvers.load().spread; x != nil {
		batch = p.spread(a, x, batch)
	}
	if !p.joinsBacklog(a, batch) {
		p.publishOrAdd(a, batch)
	}
}

// publishOrAdd is route behind the bindings.
func (p *dispatcher) publishOrAdd(a *Address, batch []*links.Delivery) {
	if a.isTopic() {
		p.publish(a, batch)
		return
	}
	if x := a.implicit(); x != nil {
		p.publishImplicit(x, batch)
		return
	}
	for _, d := range batch {
		p.add(a, d)
	}
}

// add sorts in a delivery, or a share of one, that needs no resolver any more.
func (p *dispatcher) add(a *Address, d *links.Delivery) {
	c := p.parcel(a)
	c.batch, c.open = append(c.batch, d), false
}

// merge is add for messages that have named a. It merges them into runs.
func (p *dispatcher) merge(a *Address, batch []*links.Delivery) {
	c := p.parcel(a)
	for _, d := range batch {
		if !c.open || !c.batch[len(c.batch)-1].Merge(d) {
			c.batch, c.open = append(c.batch, d), true
		}
	}
}

// parcel is valid until the next call.
func (p *dispatcher) parcel(a *Address) *parcel {
	if n := len(p.parcels); n > 0 && p.parcels[n-1].to == a {
		return &p.parcels[n-1]
	}
	i, ok := p.byAddress[a]
	if !ok {
		i = len(p.parcels)
		p.parcels = slices.Grow(p.parcels, 1)[:i+1] // with the memory of an earlier batch
		p.parcels[i].to, p.byAddress[a] = a, i
	}
	return &p.parcels[i]
}

// flush delivers all parcels.
func (p *dispatcher) flush() {
	p.endPublishedRun()
	if len(p.parcels) == 0 {
		return
	}
	for i, c := range p.parcels {
		p.enqueue(c.to, c.batch)
		clear(c.batch)
		p.parcels[i] = parcel{batch: c.batch[:0]}
	}
	p.parcels = p.parcels[:0]
	clear(p.byAddress)
}

// deliver gives messages to a at once, behind all that has been sorted in.
func (p *dispatcher) deliver(a *Address, batch []*links.Delivery) {
	p.flush()
	p.enqueue(a, batch)
}

func (p *dispatcher) enqueue(a *Address, batch []*links.Delivery) {
	if a.hooks.Beyond != nil && p.unattached(a) { // see TryUnlink
		a.dests.passing.Add(1)
		defer a.dests.passing.Add(-1)
	}
	if len(batch) > 0 && p.origin != nil {
		batch = p.origin.sendUp(p, a, batch)
	}
	if len(batch) == 0 {
		return
	}
	if p.unattached(a) && !p.r.Peer().Router {
		a.noteIndirectSender()
	}
	p.note(a.enqueue(batch, p.r.Conn()))
}

// note takes the result of enqueue.
func (p *dispatcher) note(full *Address) {
	if full != nil && p.origin != nil {
		p.origin.fed(p.r, full)
	}
}
