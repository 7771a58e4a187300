package forward

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
)

// Mesh credit over edge connections. Such a connection has a link for each address and direction, so
// the link's own flow frames carry what interior routers say in records (package credit):
//
//	router with messages (proxy)               router with receivers (source)
//	  messages wait    ── flow: available ──►    whose turn is it?
//	                   ◄── flow: link-credit ──  F + A - H
//	  keeps the bytes  ══ messages ══►           returns what nobody takes
//
// An interior router joins both kinds: it adds what waits at its edge routers to what it asks other
// routers for, and passes their credit on.

// metering is what an address has that such links lead to or from.
type metering struct {
	a       *Address
	peers   map[*links.Side]*edgePeer
	active  []*source   // those that are metered exactly, or have a request or a reservation
	proxies []*edgePeer // those with a destination that reports

	// Sources take turns with each other and with the senders of this router, which count as one.
	requests []*lane // of sources
	served   int64   // the turn of this router's senders
	clock    int64   // the turn of who was served last

	rate    float64 // messages per nanosecond that all destinations could take
	ratedAt int64
}

// An edgePeer is the other end of one edge connection.
type edgePeer struct {
	source   *source      // nil if it does not send to the address
	dest     *Destination // nil if it does not receive
	reported links.Report // to dest, last
	own      int          // scratch of report: messages from the peer itself
}

// peerOf returns what is behind side, which is known from the first call until forget.
func (a *Address) peerOf(side *links.Side) *edgePeer {
	if a.metering == nil {
		a.metering = &metering{a: a, peers: make(map[*links.Side]*edgePeer, 1)}
	}
	p := a.metering.peers[side]
	if p == nil {
		p = new(edgePeer)
		a.metering.peers[side] = p
	}
	return p
}

func (m *metering) peer(side *links.Side) *edgePeer {
	if m == nil || side == nil {
		return nil
	}
	return m.peers[side]
}

func (m *metering) forget(side *links.Side) {
	if p := m.peers[side]; p.source == nil && p.dest == nil {
		delete(m.peers, side)
	}
}

// addProxy notes a destination that is a link over an edge connection.
func (a *Address) addProxy(s *Destination) {
	if s.side == nil || s.far() || a.multicast != nil {
		return
	}
	if p := a.peerOf(s.side); p.dest == nil {
		p.dest, p.reported = s, s.Link().Reported()
		p.reported.Until = s.bound
		if s.Link().Reports() {
			a.metering.proxies = append(a.metering.proxies, p)
		}
	}
}

func (m *metering) removeProxy(s *Destination) {
	p := m.peer(s.side)
	if p == nil || p.dest != s {
		return
	}
	if s.Link().Reports() {
		m.proxies = slices.DeleteFunc(m.proxies, func(o *edgePeer) bool { return o == p })
		s.Link().Report(links.Report{Until: s.bound - amqp.SequenceNo(s.Load()), Stored: m.fromBrokers()}, nil)
	}
	p.dest = nil
	m.forget(s.side)
}

// sources are those that need attention when the address changes.
func (m *metering) sources() []*source {
	if m == nil {
		return nil
	}
	return m.active
}

// pending are the requests that wait for their turn.
func (m *metering) pending() []*lane {
	if m == nil {
		return nil
	}
	return m.requests
}

// update tells the links what has changed under this hold of the address's lock.
func (m *metering) update(by *transport.Conn) {
	if m == nil {
		return
	}
	for _, s := range m.active {
		s.notify(by)
	}
	if len(m.proxies) > 0 {
		m.report(by)
	}
}

// A backlog sums up messages by where they come from, since none goes back to its own side.
type backlog struct {
	n             int
	top           *edgePeer // where those with the highest priority come from
	first, second uint8     // the highest priority, and the highest from elsewhere
}

func (b *backlog) add(from *edgePeer, n int, priority uint8) {
	if n <= 0 {
		return
	}
	if b.n += n; from != nil {
		from.own += n
	}
	switch {
	case from == b.top:
		b.first = max(b.first, priority)
	case priority > b.first:
		b.top, b.first, b.second = from, priority, b.first
	default:
		b.second = max(b.second, priority)
	}
}

// report tells each peer what waits for it, if its idea of that would mislead it. A peer without
// credit is not told that the backlog has gone until it grants some: that keeps the reports in
// proportion to the grants, however many peers there are.
func (m *metering) report(by *transport.Conn) {
	a := m.a
	for _, p := range m.proxies {
		p.own = 0
	}
	var all backlog
	for l := range a.waits.lanes {
		all.add(m.peer(l.Side), int(l.count), l.priority())
	}
	for _, s := range m.active {
		all.add(s.peer, s.Available, s.Priority)
	}
	stored := m.fromBrokers()
	if a.share.supplies() {
		n, priority, _ := a.share.supply.Expected()
		if remote := a.share.supply.Stored(); n > 0 || remote {
			_, guests := a.share.supply.Granted()
			stored = remote && (stored || all.n == guests)
		}
		all.add(nil, n, priority)
	}
	for _, p := range m.proxies {
		s, n, priority := p.dest, all.n-p.own, all.first
		if p == all.top {
			priority = all.second
		}
		if a.Distribution == Closest && s.cost > 0 && a.dests.here(&a.waits.plain) {
			n = 0
		}
		known, left, shared := int(p.reported.Until.Sub(s.bound)), int(s.left()), len(a.dests.list) > 1
		switch {
		case shared != p.reported.Shared, stored != p.reported.Stored && n > 0:
		case n == 0 && known > 0 && left > 0:
		case known < 0 && s.Attaching(): // a drain there has to wait for the stream
		case n > left && (2*known < n || priority != p.reported.Priority):
		default:
			continue
		}
		p.reported = links.Report{Until: s.bound + amqp.SequenceNo(n), Priority: priority, Shared: shared, Stored: stored}
		s.Link().Report(p.reported, by)
	}
}

// capacity is how many messages per nanosecond the destinations could take. With many of them it is
// summed up only now and then.
func (m *metering) capacity(now int64) float64 {
	if list := m.a.dests.list; len(list) <= 8 || now-m.ratedAt >= int64(len(list))*int64(10*time.Microsecond) {
		m.rate, m.ratedAt = 0, now
		for _, s := range list {
			m.rate += s.pace.Rate(now)
		}
	}
	return m.rate
}
