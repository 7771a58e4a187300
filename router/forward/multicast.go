package forward

import (
	"sync/atomic"
	"time"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// multicast is what an address has that gives its messages to all destinations.
type multicast struct {
	a       *Address
	backlog int           // copies that wait for their destinations
	cut     []*links.Copy // those whose link has gone, for unlock
	beyond  *Destination  // to Hooks.Beyond, and not among the destinations
	uploads uploads       // of clients

	// Messages that count towards the marks (Spread).
	messages, bytes atomic.Int64

	// Scratch of forward.
	made    []*links.Copy
	targets []*Destination
}

// forward makes a copy of d for every destination. If a destination has no credit, its copy
// waits in its backlog, and the others go ahead. They do so until the sender has no credit
// left: a message counts there until its last copy has left, so that in the end the sender
// waits for the slowest receiver. The copies share their bytes. So a copy goes into its
// queue beyond the high mark, too, which holds the sender instead.
func (m *multicast) forward(d *links.Delivery, by *transport.Conn) {
	if d.Len() > 1 {
		for d.Left() > 0 {
			m.forward(d.Next(by), by)
		}
		d.Release()
		return
	}
	a, targets := m.a, m.a.dests.list
	if a.dests.selective > 0 {
		l := lane{Provenance: d.Provenance}
		targets = m.targets[:0]
		for _, s := range a.dests.list {
			if l.reaches(s) {
				targets = append(targets, s)
			}
		}
		m.targets = targets
	}
	if m.goesBeyond(d) {
		targets = m.withBeyond(targets)
	}
	m.copyTo(targets, d, by)
}

// again forwards a message that comes back, or comes from the fallback, like a new one. It is called under
// no lock of an address, and under that of the sender's connection if d is still growing.
func (m *multicast) again(d *links.Delivery, by *transport.Conn) {
	if !m.a.useless(d, by) {
		m.a.forwardAll([]*links.Delivery{d}, by)
	}
}

// goesBeyond reports whether an edge router sends d up without knowing of receivers there.
func (m *multicast) goesBeyond(d *links.Delivery) bool {
	return m.a.hooks.Beyond != nil && d.From().Anonymous() && d.Side == nil
}

// edgeOnly reports whether d, which has no destination here, has come up like that from an edge router
// with receivers.
func (m *multicast) edgeOnly(d *links.Delivery) bool {
	a, from := m.a, d.From()
	return a.hooks.Beyond == nil && from.Anonymous() && from.Peer().Filters && a.sides.on[d.Side] > 0 && !a.HasFallback()
}

// copyTo gives a copy of the single message d to each target.
func (m *multicast) copyTo(targets []*Destination, d *links.Delivery, by *transport.Conn) {
	a := m.a
	m.endSole(by)
	if len(targets) == 0 && m.edgeOnly(d) {
		d.DropEdgeOnly(by)
		return
	}
	for _, s := range targets {
		if s.credit() <= 0 || s.Slow() {
			d.Compact()
			break
		}
	}
	m.made = m.made[:0]
	n := 0
	for _, s := range targets {
		c := s.Copy(d, by)
		if c != nil {
			n++
		}
		m.made = append(m.made, c)
	}
	if n == 0 {
		a.loseLater(d, by)
		return
	}
	if a.watchesStalls() && !d.Complete() && !d.From().Peer().Router {
		track(&m.uploads, d.From(), d.Upload())
	}
	d.BindAll(m.made, n, by)
	a.Stats.DroppedNoDestination.Add(uint64(len(targets) - n)) // there is no way to them now
	m.messages.Add(1)
	m.bytes.Add(d.Size())
	a.watermark(nil)
	for i, c := range m.made {
		if c == nil {
			continue
		}
		m.place(targets[i], c, by)
		m.made[i] = nil
	}
	clear(m.targets)
}

// place gives a new copy to its destination, or puts it into the backlog. Only a lack of credit may
// keep it there, because nothing but new credit is sure to move it on.
func (m *multicast) place(s *Destination, c *links.Copy, by *transport.Conn) {
	if s.InTransit(c.Delivery()) || s.credit() > 0 && len(s.backlog) == 0 {
		s.Add(c)
		m.a.bound(s, 1, c.Apart(), by)
		return
	}
	s.backlog = append(s.backlog, c)
	m.backlog++
	if s.far() && !s.AwaitRoom() {
		m.move(s, by) // there is room by now
	}
}

// takeBack takes copies that have come back. If the receiver has taken its credit back, they
// wait in front of its backlog. If their link has gone, they go over another one, or nowhere.
func (m *multicast) takeBack(s *Destination, copies []*links.Copy, by *transport.Conn) {
	a := m.a
	var kept []*links.Copy
	for _, c := range copies {
		if !a.dests.has(s) {
			m.cut = append(m.cut, c)
		} else if s.Link() != nil && !c.Apart() {
			kept = append(kept, c)
		} else if n := s.Replace(c, by); n != nil {
			s.Add(n)
			a.bound(s, 1, n.Apart(), by)
		} else {
			m.cut = append(m.cut, c)
		}
	}
	s.backlog = append(kept, s.backlog...)
	m.backlog += len(kept)
	m.move(s, by)
}

// fill moves copies that s can take now from its backlog to its link.
func (m *multicast) fill(s *Destination, by *transport.Conn) {
	m.move(s, by)
	m.a.flush(by)
}

func (m *multicast) move(s *Destination, by *transport.Conn) {
	for len(s.backlog) > 0 {
		n := min(len(s.backlog), int(max(s.credit(), 0)))
		if n == 0 {
			if s.far() && !s.AwaitRoom() {
				continue // there is room by now
			}
			break
		}
		for _, c := range s.backlog[:n] {
			s.Add(c)
			m.a.bound(s, 1, c.Apart(), by)
		}
		s.tookAt = now(by)
		clear(s.backlog[:n])
		if s.backlog = s.backlog[n:]; len(s.backlog) == 0 {
			s.backlog = nil
		}
		m.backlog -= n
	}
}

// impatient takes from s the copies in its backlog that have waited longer than
// the address has patience. It is called under the lock of s's connection.
func (m *multicast) impatient(s *Destination, by *transport.Conn) {
	a, limit := m.a, now(by)-m.a.Patience
	if s.side != nil {
		// The router there drops copies for its own slow receivers, up to a second late, and goes first:
		// a copy dropped here is lost to its other receivers too.
		limit -= a.Patience + int64(2*time.Second)
	}
	// While that router takes copies, they are old only because of the queue before them, unless the
	// network is too slow.
	relays := s.Link().Reports() && !by.Throttled()
	a.mu.Lock()
	if relays && s.tookAt >= limit {
		a.mu.Unlock()
		return
	}
	n := 0
	for n < len(s.backlog) && s.backlog[n].Delivery().Arrived < limit {
		n++
	}
	slow := append([]*links.Copy(nil), s.backlog[:n]...)
	s.backlog = s.backlog[n:]
	m.backlog -= n
	a.mu.Unlock()
	for _, c := range slow {
		a.Stats.DroppedSlow.Add(1)
		c.Forget(by, messaging.Modified(true, false, nil))
	}
}

// Spread implements links.Address: a message counts towards the marks until all of its
// copies are done with.
func (a *Address) Spread(bytes int64, by *transport.Conn) {
	n, b := a.multicast.messages.Add(-1), a.multicast.bytes.Add(-bytes)
	a.BranchEnded()
	if a.Gate() != links.GateFull || b > a.LowBytes || n > int64(a.LowCount) {
		return
	}
	a.mu.Lock()
	a.watermark(by)
	a.unlock(by)
}

// withBeyond adds the rest of the network to those who get a message for all,
// unless a link of the address leads there already.
func (m *multicast) withBeyond(targets []*Destination) []*Destination {
	a := m.a
	side := a.hooks.Beyond.Side()
	if a.sides.on[side] > 0 || !a.hooks.Beyond.Ready() {
		return targets
	}
	if m.beyond == nil {
		m.beyond = a.newFar(a.hooks.Beyond, 0)
	}
	m.targets = append(append(m.targets[:0:0], targets...), m.beyond)
	return m.targets
}
