package shutdown

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/peer/admission"
)

// This file finds the messages in flight on a connection, and stops its senders.

const (
	// settling is the time allowed for a notification to reach a peer, and for the messages that the peer sent before that
	// to arrive. A client that does not confirm the drain counts as stopped when it has sent nothing for this long.
	settling = 200 * time.Millisecond
	// settlingSettled replaces settling for a client that sends pre-settled messages. It is longer, because such a client
	// would not resend a message that arrives too late.
	settlingSettled = 600 * time.Millisecond
	// A sender may ignore the drain for grace plus graceRoundTrips round-trip times.
	grace           = time.Second
	graceRoundTrips = 4
)

// expected says which receivers may still get messages from a set of senders.
type expected struct {
	anywhere  bool             // any receiver
	onRoutes  bool             // the connections that have routed links
	atBrokers bool             // the connections that link routes lead to
	sources   []string         // the receivers of the addresses with these keys
	partners  []transport.Link // these outgoing halves of routed links
}

// reaches reports whether messages that have not reached an address yet may be for c.
func (e *expected) reaches(c *activity) bool {
	if e.anywhere || (e.onRoutes && c.isRouted()) || (e.atBrokers && c.Role == config.RoleRouteContainer) {
		return true
	}
	isSource := func(key string) bool { return slices.Contains(c.sources, key) }
	isPartner := func(l transport.Link) bool { return slices.Contains(c.routed, l) }
	return slices.ContainsFunc(e.sources, isSource) || slices.ContainsFunc(e.partners, isPartner)
}

func (e *expected) add(o expected) {
	e.anywhere = e.anywhere || o.anywhere
	e.onRoutes = e.onRoutes || o.onRoutes
	e.atBrokers = e.atBrokers || o.atBrokers
	e.sources = append(e.sources, o.sources...)
	e.partners = append(e.partners, o.partners...)
}

// An activity describes the messages in flight on a connection, and its links.
type activity struct {
	*live.Connection
	sent      int64    // not 0 if messages from the peer have no outcome, or have not been forwarded
	got       int64    // not 0 if messages for the peer are unsettled, or have not been written
	working   bool     // some unfinished message for the peer is not from an announced subscription; false if none is announced
	delivered uint64   // messages that the peer has been sent
	sources   []string // keys of the addresses that it receives from
	expected  expected // the receivers that may still get messages from its senders
	sends     bool     // it has an incoming link that was asked to stop
	sending   bool     // the peer may send more, or waits for outcomes, on a link that was asked to stop
	hasRole   bool     // it receives from an address with singleActive

	routed []transport.Link // its routed links
	onward bool             // it is the next hop of some of these
}

func (v *activity) isRouted() bool { return len(v.routed) > 0 }

func (v *activity) receives() bool { return len(v.sources) > 0 }

func (v *activity) idle() bool { return v.sent == 0 && v.got == 0 && !v.working && !v.sending }

func (v *activity) isUplink() bool { return v.Role == config.RoleEdge && !v.In }

// patience returns how long the peer of l must send nothing before it counts as stopped.
func patience(l *links.Status) time.Duration {
	if l.Counters.Presettled > 0 {
		return settlingSettled
	}
	return settling
}

// look returns the messages in flight on a connection, and asks its incoming links to stop. Between interior routers it
// stops only routed links, because other messages find another path.
func (s *shutdown) look(c *live.Connection) *activity {
	v := &activity{Connection: c}
	c.Driver.Do(func(tc *transport.Conn) {
		if client, ok := c.Peer().(*admission.Client); ok {
			if _, held := client.Transactions(); held > 0 { // a commit may follow, and needs the receivers
				v.sent = v.sent + 1
				v.expected.anywhere = true
			}
		}
		tc.Sessions(func(ss *transport.Session) {
			if links.OldestSent(ss) != 0 && !s.ignoresSubscriptions(v) {
				v.got++
			}
			ss.Links(func(l transport.Link) {
				if l, ok := l.(links.Link); ok {
					s.lookAtLink(v, l)
				}
			})
		})
	})
	return v
}

func (s *shutdown) lookAtLink(v *activity, link links.Link) {
	l := link.Status()
	if l.Routed() {
		v.routed = append(v.routed, link.(transport.Link))
	}
	v.onward = v.onward || l.Onward
	if !l.In {
		v.sources = append(v.sources, l.Key)
		v.hasRole = v.hasRole || l.Role != links.RoleNone
		v.delivered += l.Counters.Deliveries
		subscribes := s.isAnnounced(l.Key)
		unwritten := l.Unsent + l.OutgoingBytes
		if l.Stream.Cause != "" { // a streamed message waits for its sender
			unwritten++
		}
		if !subscribes || !s.ignoresSubscriptions(v) {
			v.got += unwritten
		}
		if !subscribes && !v.working && len(s.announced) > 0 {
			v.working = unwritten > 0 || unsettledOn(link) > 0
		}
		return
	}
	s.expectArriving(&v.expected, link, &l)
	if v.isUplink() && s.isAnnounced(l.Key) { // it feeds a subscriber
		return
	}
	sent := min(l.SessionBytes, 1)
	// A producer that waits only for late jobs expects outcomes at once. It should fail over instead of waiting for the backlog.
	// It is not cut off first, because it may not resend the jobs that would be ignored.
	letGo := time.Since(s.times.began) >= grace-settling && links.OnlyLateJobs(link, s.signalled)
	if !letGo {
		sent += l.Unsettled
	}
	v.sent += sent
	if v.Role == config.RoleInterRouter && !l.Routed() {
		return
	}
	link.Stop()
	silent := min(time.Since(s.times.began), time.Since(clock.Time(l.LastDelivery)))
	active := !letGo && !link.Status().Stopped && silent < patience(&l)
	v.sends = true
	v.sending = v.sending || sent > 0 || active
	roundTrips := graceRoundTrips * time.Duration(link.Endpoint().Conn().RTT())
	overdue := time.Since(s.times.began) >= grace+roundTrips
	if overdue && active {
		s.cutOff(v, link, &l)
	}
	if at, detached := s.detachedAt[link]; detached && time.Since(at) >= settlingSettled+roundTrips {
		active = false // it ignores the detach too, so no receiver stays for its next message
	}
	// Within the grace, a sender may follow an unfinished message with others, or answer an outcome.
	maySend := active || (!overdue && (l.SessionBytes > 0 || link.Endpoint().Receiving()))
	switch {
	case l.Routed():
		v.expected.onRoutes = v.expected.onRoutes || maySend
	case !overdue:
		v.expected.anywhere = v.expected.anywhere || maySend || sent > 0
	case l.Counters.Presettled > 0: // the sender would not resend pre-settled messages
		v.expected.anywhere = v.expected.anywhere || maySend
	}
}

// ignoresSubscriptions reports whether the connection may have links for announced subscriptions, whose messages do not count.
func (s *shutdown) ignoresSubscriptions(v *activity) bool {
	return v.Role == config.RoleEdge && v.In && len(s.announced) > 0
}

// unsettledOn returns the number of unsettled deliveries that the router has sent on a link.
func unsettledOn(link links.Link) (count int64) {
	session := link.Endpoint().Session()
	if links.OldestSent(session) == 0 {
		return 0
	}
	session.SentOn(link.(transport.Link), func(_ amqp.DeliveryNumber, n int, _ transport.Unsettled) bool {
		count += int64(n)
		return false
	})
	return count
}

// cutOff stops a sender that has ignored the drain. Its earlier messages are still delivered and settled.
func (s *shutdown) cutOff(v *activity, link links.Link, l *links.Status) {
	switch {
	case !s.detachedAt[link].IsZero():
	case l.Coordinator: // open transactions may commit
	case !l.Routed() && v.Role == config.RoleEdge: // a router's credit is revoked
	case l.Paused || l.Crowded || l.SessionBytes > 0: // the arriving messages may have been sent before the drain
	case l.Counters.Presettled == 0:
		// Releasing them would be lossy: go-amqp reports a released message as sent.
		link.Endpoint().IgnoreUnsettled()
	case s.stalled && l.Unsettled == 0 && v.Role == config.RoleNormal:
		// Only a detach stops pre-settled messages without loss. It is the last resort, since few
		// libraries recover from it.
		link.Endpoint().DetachGracefully(Error(amqp.CondDetachForced))
		s.detachedAt[link] = time.Now()
	}
}
