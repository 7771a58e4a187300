package forward

import (
	"slices"
	"strings"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// The part of addresses in finding deadlocked streams (links/deadlock.go).

// reportOccupied tells the streams that have stopped at a receiver if other messages wait for it. It is
// called under no lock.
func (a *Address) reportOccupied(now int64) {
	var wanted []*links.Sender
	a.mu.Lock()
	awaited := a.multicast == nil && a.awaited()
	// Multicast sources do not report their backlogs.
	metered := a.multicast != nil && len(a.metering.sources()) > 0
	for _, s := range a.dests.list {
		if !s.far() && (awaited || s.Pending() > 0 || s.lane.len() > 0 || metered && s.credit() <= 0) {
			wanted = append(wanted, s.Link())
		}
	}
	a.mu.Unlock()
	for _, s := range wanted {
		locked(s, func(by *transport.Conn) {
			if u, stopped := s.Stopped(now); stopped {
				u.Occupies(by)
			}
		})
	}
}

// Contended hears of a stream that has stopped in the way of other messages, though nothing holds it here.
func (a *Address) Contended(u links.Upload, now int64) {
	// The routers of a shared subscription leave a stalled sender to the last one that hears of it.
	s := a.subscriber()
	if a.topic != nil && !u.From.Peer().Router || s != nil && s.shared() && !u.From.ReportsUpstream() {
		a.abortIfStalled(u, now)
	}
}

// Deadlocked hears for how long a stream has waited for itself.
func (a *Address) Deadlocked(u links.Upload, lasted int64) {
	if timeout := u.StallTimeout(a.stallTimeout()); timeout > 0 && lasted >= timeout {
		u.AbortDeadlocked()
		a.reportAbort(u)
	}
}

// ProbeWaiting passes p to the destinations that may take d.
func (a *Address) ProbeWaiting(d *links.Delivery, p links.Probe) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.probe(a.laneOf(d).may, d.To(), p, d.From().Conn())
}

// ProbeAddress passes p to the destinations that the next message of another router would need. From an
// interior router it goes to no further one, since its valid origins are not known.
func (a *Address) ProbeAddress(r *links.Receiver, _ string, p links.Probe) {
	side := r.Peer().Side
	l := lane{Provenance: links.Provenance{Side: side, Here: side == nil}}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.probe(func(s *Destination) bool { return l.reaches(s) && (a.multicast == nil || s.wants == nil) }, nil, p, r.Conn())
}

// ProbeAddress passes p to the address to, or towards the router that this names.
func (n *Anonymous) ProbeAddress(r *links.Receiver, to string, p links.Probe) {
	if rest, ok := strings.CutPrefix(to, Prefix(strings.TrimPrefix(r.Peer().Self, "0/"))); ok {
		to = rest[min(SignLen, len(rest)):]
	}
	if to == "" {
		return
	}
	switch a, _ := n.Lookup([]byte(to), address.PhaseDefault); {
	case a == nil:
	case a.Key[0] == byte(address.Mobile):
		a.ProbeAddress(r, to, p)
	case strings.Contains(to, afterID+"/"):
		if hop := a.NextHop(); hop != nil {
			hop.Probe(p, to, r.Conn())
		}
	}
}

// probe passes p to the destinations that a message may take: it needs all of them, or any.
func (a *Address) probe(may func(*Destination) bool, to []byte, p links.Probe, by *transport.Conn) {
	needed := slices.DeleteFunc(slices.Clone(a.dests.list), func(s *Destination) bool { return !may(s) })
	if a.multicast == nil {
		if slices.ContainsFunc(needed, func(s *Destination) bool { return !s.far() && s.side == nil && !s.Partial() }) {
			return // that receiver is only slow
		}
		p, needed = links.AnyOf(p, needed)
	}
	for _, s := range needed {
		if s.far() {
			s.Hop().Probe(p, s.RemoteAddress(to), by)
		} else {
			s.Link().Probe(p, s.RemoteAddress(to), by)
		}
	}
}

// RemoteAddress is how the next router finds the address of a message that came with to. It is empty
// for other phases than the default, which a probe does not carry.
func (s *Destination) RemoteAddress(to []byte) string {
	switch a := s.address; {
	case a.Key[0] != byte(address.Mobile):
		return string(to)
	case a.phase() != address.PhaseDefault:
		return ""
	case s.partner != nil:
		return s.partner.onTrust + a.known
	default:
		return a.known
	}
}
