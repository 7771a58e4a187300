package links

import (
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// A stream with several destinations moves at the pace of the slowest, and occupies the links where it
// has begun. Two such streams deadlock if each has begun where the other waits. No single router sees
// the cycle, so they find it by edge chasing. A held stream that is in the way of other messages sends
// a Probe once a second, which follows what each thing waits for:
//
//	held Receiver               the links and addresses that hold it
//	address                     its destinations
//	Sender, of a stopped stream upstream, to the first Receiver of that stream which is held
//	Sender, pending             the stream links in use
//	Sender, to a router         the Receiver there, or the address if no stream is arriving
//	Sender, to a client         nothing: the receiver is slow
//
// A stream is aborted when its own probes keep coming back from downstream.

const (
	probePeriod = int64(time.Second)
	// probeLifetime is how long a Receiver remembers probes, its own and those that have passed.
	probeLifetime = 3 * probePeriod
)

// A blockage is what a Receiver knows of its current message since that last grew.
type blockage struct {
	grewAt     int64
	occupiedAt int64 // when it was last found in the way

	sent Probe // its latest probe; the id is 0 before the first

	// The unbroken series of its probes that have come back.
	firstRound, lastRound uint32
	since                 int64

	seen   map[probeKey]struct{} // so that none circles
	seenAt int64
}

// An arbiter is an Address. Its methods are called under the lock of the sender's connection.
type arbiter interface {
	// Contended tells that a message has stopped in the way of others, and is not held here.
	Contended(u Upload, now int64)
	// Deadlocked tells that a message has waited for itself for so long.
	Deadlocked(u Upload, lasted int64)
	// ProbeWaiting passes p to the destinations that may take d.
	ProbeWaiting(d *Delivery, p Probe)
}

// A probedForwarder passes a probe to the receivers that a message from r to the address would need.
type probedForwarder interface {
	ProbeAddress(r *Receiver, to string, p Probe)
}

// PassProbesTo has f take the probes that concern no stream of the link.
func (r *Receiver) PassProbesTo(f probedForwarder) { r.probed = f }

// A namedDestination knows how the next router finds the address of a message that came with to.
type namedDestination interface{ RemoteAddress(to []byte) string }

// Stopped returns the stream that s awaits, if that has not grown lately. It is called under the lock
// of the connection of s.
func (s *Sender) Stopped(now int64) (u Upload, ok bool) {
	u, ok = s.Awaited()
	return u, ok && now-u.From.grewAt.Load() >= probePeriod
}

// Occupies tells the stream that other messages wait for a link on which it has stopped. It is called
// under the lock of by.
func (u Upload) Occupies(by *transport.Conn) { u.probe(Probe{}, by) }

// ReportsUpstream tells whether the router at the other end of the link takes probes.
func (r *Receiver) ReportsUpstream() bool { return r.peer.Filters && r.pipelined() }

// probe takes p upstream, from a link that waits for the stream's next bytes.
func (u Upload) probe(p Probe, by *transport.Conn) {
	r := u.From
	postCall(r.Conn(), by, func() {
		if r.gone || !u.Active() {
			return
		}
		b, now := r.blockage(), clock.Now()
		switch {
		case p.id == 0:
			r.occupies(b, now)
		case !r.Held():
			if b.firstSight(p, now) {
				r.probeUpstream(p)
			}
		case p.id == b.sent.id:
			r.probeReturned(b, p, now)
		case p.id < b.sent.id && now-b.occupiedAt <= probeLifetime:
			// Only the highest id of a cycle gets around, so that one abort frees the others.
		case b.firstSight(p, now):
			r.chase(p)
		}
	})
}

func (r *Receiver) blockage() *blockage {
	st, at := r.current.streamState(), r.grewAt.Load()
	if st.blockage.grewAt != at {
		st.blockage = blockage{grewAt: at}
	}
	return &st.blockage
}

func (b *blockage) firstSight(p Probe, now int64) bool {
	if now-b.seenAt > probeLifetime {
		b.seen, b.seenAt = map[probeKey]struct{}{}, now
	}
	n := len(b.seen)
	b.seen[p.probeKey] = struct{}{}
	return len(b.seen) > n
}

// occupies starts a round if the message is held here. Otherwise the cause is upstream.
func (r *Receiver) occupies(b *blockage, now int64) {
	if now-b.occupiedAt < probePeriod*3/4 { // sweeps are not punctual
		return
	}
	b.occupiedAt = now
	if !r.Held() {
		r.probeUpstream(Probe{})
		u := r.current.d.Upload()
		for _, d := range r.current.deliveries() {
			if a, ok := d.At().(arbiter); ok {
				a.Contended(u, now)
			}
			if !u.Active() {
				break // it was aborted, and the others may have been released
			}
		}
		return
	}
	if st := r.current.stream; st.hasTimeout && st.timeout <= 0 {
		return // its id would stop the probes of messages that may be aborted
	}
	if b.sent.id == 0 {
		b.sent.id = rand.Uint64() | 1
	}
	b.sent.round++
	r.chase(b.sent)
}

func (r *Receiver) probeUpstream(p Probe) {
	if r.ReportsUpstream() {
		r.probes.add(p, r.ep)
	}
}

// deliveries are the message and its branches.
func (m *current) deliveries() []*Delivery { return append(slices.Clip(m.branches), m.d) }

// chase passes p to all that holds the link.
func (r *Receiver) chase(p Probe) {
	for _, d := range r.current.deliveries() {
		d.mu.Lock()
		waits, at := r.unboundFull(d), d.address
		for _, c := range d.copies {
			n, ok := c.outlet.to.(namedDestination)
			if !ok || c.closed || !c.account.holds(r) {
				continue
			}
			if c.partial && c.encoded == 0 { // another receiver may still get it (GiveWay)
				waits = true
				continue
			}
			to := n.RemoteAddress(d.To())
			c.to.Probe(p, to, r.Conn())
			if c.multi && c.Apart() && c.encoded == 0 { // it may wait for the credit of the address's link
				c.outlet.link.Probe(p, to, r.Conn())
			}
		}
		d.mu.Unlock()
		if a, ok := at.(arbiter); ok && waits {
			a.ProbeWaiting(d, p)
		}
	}
}

// probeReturned counts a round in which the message has waited for itself.
func (r *Receiver) probeReturned(b *blockage, p Probe, now int64) {
	if p.round <= b.lastRound {
		return
	}
	if b.lastRound == 0 || p.round != b.lastRound+1 {
		b.firstRound, b.since = p.round, now
	}
	if b.lastRound = p.round; p.round-b.firstRound < p.choices {
		return
	}
	r.current.stream.lacksLinks = p.lacksLinks
	for _, d := range r.current.deliveries() {
		if a, ok := d.At().(arbiter); ok {
			a.Deadlocked(r.current.d.Upload(), now-b.since)
			return
		}
	}
}

// AbortDeadlocked aborts the message that an Address has been told is deadlocked.
func (u Upload) AbortDeadlocked() {
	switch r := u.From; {
	case r.current.stream.lacksLinks:
		r.refuse(messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded,
			"the message goes to more addresses behind one router than the connection has stream links; send smaller messages, or use fewer subscriptions")))
	case r.peer.Router: // the outcomes of its other copies would override released
		r.refuse(messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded, "the message and another one waited for each other's receivers; send it again")))
	default:
		r.refuse(messaging.Released)
	}
}

// probedFromUpstream takes the probe of something that waits for this link at the previous router.
func (r *Receiver) probedFromUpstream(p Probe) {
	switch m := &r.current; {
	case p.id == 0:
	case !r.pipelined() || m.d == nil:
		if r.probed != nil {
			r.probed.ProbeAddress(r, p.to, p)
		}
	case m.state == messageForwarded && r.Held() && r.blockage().firstSight(p, clock.Now()):
		r.chase(p)
	}
}

// Probe passes p on from a message that waits for the link. To is its address at the next router. It
// may be called under any lock, and by is the connection whose lock is held.
func (s *Sender) Probe(p Probe, to string, by *transport.Conn) {
	p.to = to
	postCall(s.conn, by, func() {
		switch u, stopped := s.Stopped(clock.Now()); {
		case s.gone:
		case stopped:
			u.probe(p, s.conn)
		case s.ep == nil:
			s.way.probeBusy(p)
		case s.peer.Filters:
			s.probes.add(p, s.ep)
		}
	})
}

// Probe passes p on from a message that waits for credit from behind the hop.
func (h *Hop) Probe(p Probe, to string, by *transport.Conn) {
	for _, w := range h.Ways() {
		if s := w.sharedLink(0); s != nil {
			s.Probe(p, to, by)
			return
		}
	}
}

// probeBusy passes p on from a pending link, which needs any of the stream links. It is called under
// the lock of the connection.
func (w *Way) probeBusy(p Probe) {
	if w == nil || w.probed == p.probeKey { // a message may have thousands of pending links
		return
	}
	w.probed = p.probeKey
	busy := w.busyLinks()
	if slices.ContainsFunc(busy, func(s *Sender) bool { return s.current == nil }) {
		return // an outcome will free that one
	}
	streams, now := map[Upload]bool{}, clock.Now()
	busy = slices.DeleteFunc(busy, func(s *Sender) bool { // stopped branches of one message are one choice
		u, stopped := s.Stopped(now)
		again := stopped && streams[u]
		streams[u] = streams[u] || stopped
		return again
	})
	p.lacksLinks = true
	p, busy = AnyOf(p, busy)
	for _, s := range busy {
		s.Probe(p, "", w.Conn)
	}
}

// reportPending tells the stopped streams of the way that others wait for their links. It repeats while
// any do.
func (w *Way) reportPending() {
	if l, ok := w.Conn.Owner().(transport.Locker); ok {
		l.Do(func(by *transport.Conn) {
			if !w.stillPending() {
				return
			}
			for _, s := range w.busyLinks() {
				if u, stopped := s.Stopped(clock.Now()); stopped {
					u.Occupies(by)
				}
			}
			time.AfterFunc(time.Duration(probePeriod), w.reportPending)
		})
	}
}
