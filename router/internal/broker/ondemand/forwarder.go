package ondemand

import (
	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
)

// A Forwarder is an address, or the anonymous terminus.
type Forwarder interface {
	links.Forwarder
	links.GateExplainer
	links.Forker
}

var _ links.Poster = (*forwarder)(nil)

// A forwarder sorts the messages of one anonymous link, or of a link to a waypoint or auto-link. It implements links.Forwarder.
type forwarder struct {
	Forwarder // takes those for which there is no route
	of        *Links
	link      *links.Receiver
	waypoint  string // the link's address, if it has one; then only postings are routed

	queue  bool // its address led to a broker when it attached
	routed bool // a message has gone to a target
	left   bool
}

// Before returns the forwarder for a link that passes to plain what is not routed. Waypoint is empty for an anonymous link.
func (c *Links) Before(plain Forwarder, waypoint string) links.Forwarder {
	return &forwarder{Forwarder: plain, of: c, waypoint: waypoint}
}

// Join implements links.Forwarder.
func (f *forwarder) Join(r *links.Receiver) {
	f.link, f.of.conn = r, r.Conn()
	f.of.senders[f] = struct{}{}
	f.queue = f.waypoint != "" && f.of.Routes.IsQueue(f.waypoint)
	r.Watch(&links.Watch{Returned: f.returned, Withholds: f.withholds})
	f.Forwarder.Join(r)
}

// Forward implements links.Forwarder.
func (f *forwarder) Forward(_ *links.Receiver, batch []*links.Delivery) {
	if f.of.unsorted > 0 || f.waypoint == "" && (f.of.finding > 0 || f.of.Routes.AnyInbound()) {
		batch = f.route(batch)
	}
	f.forwardPlain(batch)
}

// route takes the messages that may be for link routes, and returns the others in the memory of batch.
func (f *forwarder) route(batch []*links.Delivery) (plain []*links.Delivery) {
	plain = batch[:0]
	for i, d := range batch {
		if d.Posting() == nil && (f.waypoint != "" || !f.of.mayTake(d)) {
			plain = append(plain, d)
			continue
		}
		capability, mixed := d.JMSDestination()
		if mixed {
			rest := append(links.Singly(batch[i:i+1]), batch[i+1:]...)
			return append(plain, f.route(rest)...)
		}
		if !f.of.take(f, d, capability) {
			plain = f.appendPlain(plain, d)
		}
	}
	return plain
}

// appendPlain appends a message for which there is no route to those for the plain forwarder, unless its transaction holds it.
func (f *forwarder) appendPlain(plain []*links.Delivery, d *links.Delivery) []*links.Delivery {
	if p := postingOf(d); p != nil {
		f.hold(d, p)
		return plain
	}
	return append(plain, d)
}

// Leave implements links.Forwarder.
func (f *forwarder) Leave(r *links.Receiver) {
	if f.link == nil { // it was never begun
		f.Forwarder.Leave(r)
		return
	}
	f.left = true
	if f.routed {
		leftover.ChargeLink(f.of.User, r)
	}
	f.Forwarder.Leave(r)
	delete(f.of.senders, f)
	f.of.review()
}
