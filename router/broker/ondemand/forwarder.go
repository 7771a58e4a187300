package ondemand

import (
	"sluice/links"
	"sluice/router/forward/leftover"
)

// A forwarder divides the messages of one incoming link between the connection's targets and the plain Forwarder. The link
// is anonymous, or leads to a waypoint or auto-link. It implements links.Forwarder.
type forwarder struct {
	links.Forwarder // the plain forwarder, which takes the messages that have no link route
	of              *Links
	link            *links.Receiver
	waypoint        string // the link's address, if it has one; then only postings are routed

	queue  bool // the link's address led to a broker when the link attached
	routed bool // a message has gone to a target
	left   bool // Leave has been called
}

// Before returns the forwarder for an incoming link. It passes the messages that have no link route on to plain. Waypoint is
// the link's address, and empty for an anonymous link.
func (c *Links) Before(plain links.Forwarder, waypoint string) links.Forwarder {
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
	if f.of.unsorted > 0 || (f.waypoint == "" && (f.of.finding > 0 || f.of.Routes.AnyInbound())) {
		batch = f.route(batch)
	}
	f.forwardPlain(batch)
}

// route gives the messages that may be for link routes to their targets, and returns the others. The result reuses the
// memory of batch.
func (f *forwarder) route(batch []*links.Delivery) (plain []*links.Delivery) {
	plain = batch[:0]
	for i, d := range batch {
		if d.Posting() == nil && (f.waypoint != "" || !f.of.mayTake(d)) {
			plain = append(plain, d)
			continue
		}
		capability, mixed := d.JMSDestination()
		if mixed {
			rest := append(links.SplitRuns(batch[i:i+1]), batch[i+1:]...)
			return append(plain, f.route(rest)...)
		}
		if !f.of.take(f, d, capability) {
			plain = f.appendPlain(plain, d)
		}
	}
	return plain
}

// appendPlain appends d, which has no link route, to the batch for the plain forwarder. If d is a posting, it is given to
// its transaction to hold instead.
func (f *forwarder) appendPlain(plain []*links.Delivery, d *links.Delivery) []*links.Delivery {
	if p := postingOf(d); p != nil {
		f.hold(d, p)
		return plain
	}
	return append(plain, d)
}

// SummaryFeed implements links.Forwarder. There is no summary, because that of the plain Forwarder would leave out the
// messages for a broker.
func (*forwarder) SummaryFeed(*links.Receiver) links.SummaryFeed { return nil }

// Leave implements links.Forwarder.
func (f *forwarder) Leave(r *links.Receiver) {
	if f.link == nil { // Join has not been called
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
