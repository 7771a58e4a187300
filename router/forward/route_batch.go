package forward

import (
	"slices"
	"sync"
	"sync/atomic"

	"sluice/links"
)

// A batchRouter routes one batch of deliveries from an incoming link, when they may go to other addresses than the link's
// target. It normally collects the deliveries for each address, in their order of arrival, and then enqueues them together,
// so that the address need not be locked for each. An anonymous link may instead have them enqueued at once, if the address
// needs no further resolver (Anonymous.forwardTo).
//
// The functions that decide which addresses a message goes to are called resolvers:
//
//	anonymous.go               the address in the message's "to" field
//	spread.go                  the bindings of an exchange (Spread)
//	topic_publish.go           the subscriptions to a topic
//	topic_publish_implicit.go  the JMS subscriptions to an address without a configured distribution
//	topic_upstream.go          the subscriptions outside a tenant, for the jobs of its edge router
//	fallback.go                the fallback address of an address without receivers
//
// A batchRouter has no lock of its own. One goroutine uses it from newBatchRouter to close, under the lock of the link's
// connection. The caller must hold no address lock.
type batchRouter struct {
	r      *links.Receiver // the incoming link
	origin origin          // the link's target; nil for messages that are republished (topic_republish.go)
	// resumedBacklog is the backlog from which the messages are being taken, or nil if they have just arrived.
	resumedBacklog *publishBacklog
	// retriesFetched is set if the messages are being taken from a waitlist (broker_waitlist.go).
	retriesFetched bool

	// sorts is set if the batch comes from a client, and is large enough that it pays to cache name lookups in names and to
	// merge similar small messages into batched deliveries.
	sorts bool
	names nameCache

	addressBatches []addressBatch   // the collected deliveries, one element for each address
	byAddress      map[*Address]int // the index of each address in addressBatches
	// targets holds, at an edge router, the addresses that exchange bindings have led to, each with its exchange and target.
	// It is used to find the route to the interior router for these addresses (edge_uplink.go).
	targets map[*Address]boundTarget

	publication
	published publishedBatch // messages for subscriptions that are not in addressBatches yet
	// uncountedBytes estimates the memory that the fan-outs of the collected deliveries will take (topic_publish_memory.go).
	uncountedBytes int64
}

// An origin is the target of an incoming link: an Address, or the anonymous terminus.
type origin interface {
	// fed notifies the origin that messages of r have gone to an address that is over its high watermark.
	fed(r *links.Receiver, full *Address)
	// sendUp diverts the messages that an edge router must send to its interior router over the anonymous link, and not
	// over a link of the address a (edge_uplink.go). It returns the deliveries that remain to be enqueued at a.
	sendUp(p *batchRouter, a *Address, batch []*links.Delivery) (rest []*links.Delivery)
}

// An addressBatch holds the deliveries that a batchRouter has collected for one address.
type addressBatch struct {
	to        *Address
	batch     []*links.Delivery
	mergeable bool // further messages may be merged into the last delivery of batch
}

var batchRouterPool = sync.Pool{New: func() any {
	return &batchRouter{byAddress: map[*Address]int{}, targets: map[*Address]boundTarget{}}
}}

// newBatchRouter returns a batchRouter for messages of the incoming link r, whose target is from. The caller must call close.
func newBatchRouter(r *links.Receiver, from origin) *batchRouter {
	p := batchRouterPool.Get().(*batchRouter)
	p.r = r
	p.origin = from
	return p
}

// close enqueues the deliveries that are still collected, and returns the batchRouter to the pool.
func (p *batchRouter) close() {
	p.flush()
	p.forgetTopic()
	clear(p.targets)
	p.names.reset()
	p.r = nil
	p.origin = nil
	p.resumedBacklog = nil
	p.retriesFetched = false
	p.sorts = false
	batchRouterPool.Put(p)
}

// optionalResolvers holds the resolvers that an address can gain and lose while it is in use. Nearly all addresses have
// none, and current is then nil. The set is replaced as a whole under the lock of the address, and is read without that
// lock.
type optionalResolvers struct{ current atomic.Pointer[resolverSet] }

// A resolverSet is an immutable snapshot of the optional resolvers of an address. Each field may be nil.
type resolverSet struct {
	spread   *Spread        // the exchange whose bindings apply to the address
	implicit *implicitTopic // set while the address is an implicit topic
	upstream *upstreamFeed  // set for the hidden address of an upstream subscription at an interior router
	// backlogs is set while messages for the address wait to be published. Later messages of the same connection must not
	// overtake them (topic_publish_backlog.go).
	backlogs *publishBacklogs
	// waitlists is set while fetched messages wait for a receiver (broker_waitlist.go).
	waitlists *waitlists
}

func (r *optionalResolvers) load() resolverSet {
	if set := r.current.Load(); set != nil {
		return *set
	}
	return resolverSet{}
}

// edit replaces the set with a copy that f has changed.
func (r *optionalResolvers) edit(f func(*resolverSet)) {
	set := r.load()
	f(&set)
	if set == (resolverSet{}) {
		r.current.Store(nil)
	} else {
		r.current.Store(&set)
	}
}

// resolves reports whether messages for the address must pass through a batchRouter, because it is a topic or has an optional
// resolver.
func (a *Address) resolves() bool { return a.isTopic() || a.resolvers.current.Load() != nil }

// unattached reports whether the messages reach a from a link that is not attached to it: an anonymous link, or a link to
// another address, such as an exchange. At an edge router, a may then have no link to the interior router.
func (p *batchRouter) unattached(a *Address) bool { return p.r.Anonymous() || p.origin != origin(a) }

// route applies the resolvers of a to messages for that address, and collects the resulting deliveries. If earlier messages
// of the connection wait to be published at a, the messages join that backlog after the exchange bindings have been applied.
func (p *batchRouter) route(a *Address, batch []*links.Delivery) {
	batch = p.holdFetched(a, batch)
	if x := a.resolvers.load().spread; x != nil {
		batch = p.spread(a, x, batch)
	}
	if !p.joinsBacklog(a, batch) {
		p.publishOrAdd(a, batch)
	}
}

// publishOrAdd is the part of route that follows the exchange bindings and the backlog check. It publishes the messages if a
// is a configured or implicit topic, and otherwise collects them for a itself.
func (p *batchRouter) publishOrAdd(a *Address, batch []*links.Delivery) {
	if a.isTopic() {
		p.publish(a, batch)
		return
	}
	if x := a.implicit(); x != nil {
		p.publishImplicit(x, batch)
		return
	}
	if x := a.resolvers.load().upstream; x != nil {
		p.publishUpstream(a, x, batch)
		return
	}
	for _, d := range batch {
		p.add(a, d)
	}
}

// add collects a delivery, or a share of a forked delivery, whose final address is a.
func (p *batchRouter) add(a *Address, d *links.Delivery) {
	c := p.batchFor(a)
	c.batch = append(c.batch, d)
	c.mergeable = false
}

// merge collects messages of an anonymous link that are addressed to a. Unlike add, it merges similar consecutive messages
// for a into one batched delivery.
func (p *batchRouter) merge(a *Address, batch []*links.Delivery) {
	c := p.batchFor(a)
	for _, d := range batch {
		if !c.mergeable || !c.batch[len(c.batch)-1].Merge(d) {
			c.batch = append(c.batch, d)
			c.mergeable = true
		}
	}
}

// batchFor returns the addressBatch of a, and creates it if necessary. The pointer is valid until the next call.
func (p *batchRouter) batchFor(a *Address) *addressBatch {
	if n := len(p.addressBatches); n > 0 && p.addressBatches[n-1].to == a {
		return &p.addressBatches[n-1]
	}
	i, ok := p.byAddress[a]
	if !ok {
		i = len(p.addressBatches)
		p.addressBatches = slices.Grow(p.addressBatches, 1)[:i+1] // reuses the element's slice from an earlier batch
		p.addressBatches[i].to = a
		p.byAddress[a] = i
	}
	return &p.addressBatches[i]
}

// flush enqueues all collected deliveries at their addresses.
func (p *batchRouter) flush() {
	p.flushPublishedBatch()
	p.uncountedBytes = 0
	if len(p.addressBatches) == 0 {
		return
	}
	for i, c := range p.addressBatches {
		p.enqueue(c.to, c.batch)
		clear(c.batch)
		p.addressBatches[i] = addressBatch{batch: c.batch[:0]}
	}
	p.addressBatches = p.addressBatches[:0]
	clear(p.byAddress)
}

// deliver enqueues messages at a immediately. It flushes first, so that they do not overtake collected deliveries.
func (p *batchRouter) deliver(a *Address, batch []*links.Delivery) {
	p.flush()
	p.enqueue(a, batch)
}

// enqueue passes deliveries to their final address, except for any that the origin diverts to the interior router.
func (p *batchRouter) enqueue(a *Address, batch []*links.Delivery) {
	// The counter keeps TryUnlink from detaching the address's link to the interior router while these messages, which may
	// have chosen that link, are not enqueued yet.
	if a.hooks().Beyond != nil && p.unattached(a) {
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

// note takes the result of Address.enqueue, which is nil or an address that is over its high watermark, and reports such an
// address to the origin.
func (p *batchRouter) note(full *Address) {
	if full != nil && p.origin != nil {
		p.origin.fed(p.r, full)
	}
}
