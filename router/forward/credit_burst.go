package forward

import (
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/credit"
)

// Bursts over long links (credit/burst.go), and streams that queue behind each other on one link.

const (
	// burstStreamBytes is what a stream counts as in a burst, since its size is unknown.
	burstStreamBytes = 256 << 10
	// creditStreamBytes is the least that a stream counts as in the window of its address. The window
	// of its session bounds the rest.
	creditStreamBytes = 64 << 10
)

func burstSize(d *links.Delivery) int64 {
	if d.Streamed() {
		return burstStreamBytes
	}
	return d.Largest()
}

func creditSize(d *links.Delivery) int64 {
	if !d.Complete() {
		return max(d.Largest(), creditStreamBytes)
	}
	return d.Largest()
}

// underWay is the bytes without an outcome at a partner.
func (s *Destination) underWay() int64 { return s.Outgoing() + int64(s.Streams())*burstStreamBytes }

// bursts tells whether d, which is in q, may go to s as part of a burst, beyond the receivers' credit.
func (c *remoteCredit) bursts(s *Destination, q *queue, d *links.Delivery) bool {
	if c == nil || d == nil || len(c.dests.list) != 1 {
		return false
	}
	othersWait := c.waits.count > 0 || c.waits.edges.pending() > 0
	mayComeBack := q.source != nil && (q.source.Stored || q.source.returned)
	if othersWait || mayComeBack || d.Returned() {
		return false
	}
	if s.partner != nil {
		rtt := max(s.partner.MinRTT(), s.Hop().RTT())
		if rtt < buffers.LongRTT || !s.ledger.AllowsBurst(s.underWay()+burstSize(d)) {
			return false
		}
		if d.Streamed() { // the outcome of the one before may take any time
			return s.Hop().MeshCredit()
		}
		return s.ledger.Responsive(d.Arrived, rtt, s.Done())
	}
	// Over an edge connection the receivers' credit is known, so a burst has to begin on it.
	if s.credit()+s.Link().BurstCredit() <= 0 || s.Load() == 0 ||
		c.supplies() && (c.supply.Contested(q.router) || c.supply.Stored()) {
		return false
	}
	return credit.FitsBurst(s.Load()+1, max(c.host.keptBytes(), s.underWay())+burstSize(d))
}

// returnsStreams tells whether streams that find no credit go back at once. Nothing may be granted
// ahead of the receivers' credit meanwhile, or they would travel to and fro.
func (c *remoteCredit) returnsStreams(now int64) bool { return c != nil && now < c.returnUntil }

// followsReturn tells whether d is a stream that has waited behind one which has just gone back.
func (c *remoteCredit) followsReturn(q *queue, d *links.Delivery, by *transport.Conn) bool {
	if !c.returnsStreams(now(by)) || !d.Streamed() || !d.Returnable() {
		return false
	}
	if s := q.source; s != nil {
		free, _ := s.demand(now(by))
		return free == 0 && s.Shared && s.returned
	}
	return q.router != nil && c.dests.credit == 0 && c.dests.elsewhereToo()
}
