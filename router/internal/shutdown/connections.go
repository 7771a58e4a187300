package shutdown

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/forward"
	"sluice/router/listen"
)

// This file decides when each connection ends in the phase "drain". A client stays while it has messages in flight, or may still
// get some. A subscriber moves to another router only when its connection ends, and so does an edge router. Their subscriptions
// therefore stay announced while the connection stays for some other reason (keepsSubscriptions).

// returnTime is the time allowed for another router to return a message that its receivers have no credit for.
const returnTime = 500 * time.Millisecond

// lastDelivery holds the number of messages that a connection has been sent, and the time when that number last changed.
type lastDelivery struct {
	count uint64
	at    time.Time
}

// A survey is the result of one poll of all connections that have not been ended.
type survey struct {
	leaving  []*activity     // all connections except inter-router connections
	pending  expected        // the receivers that may still get messages from any sender
	backlog  map[string]bool // see hasBacklog; nil until it is needed
	routing  bool            // some client still has routed links
	electing bool            // some receiver is still active or standby at a singleActive address
	sending  bool            // some client may still send, or waits for outcomes
	inMesh   bool            // another interior router is connected
	withheld bool            // some messages to topics wait (withheld.go)
	hasJobs  bool
}

func (s *shutdown) survey() *survey {
	v := &survey{withheld: s.withholds()}
	for _, c := range s.State.All() {
		if s.parted[c.ID] {
			continue
		}
		a := s.look(c)
		onlySubscribes := !a.working && !a.sends && slices.ContainsFunc(a.sources, s.isAnnounced)
		if a.sent > 0 || (a.got > 0 && !onlySubscribes) {
			s.busyAt[c.ID] = time.Now()
		}
		if a.delivered != s.fed[c.ID].count {
			s.fed[c.ID] = lastDelivery{a.delivered, time.Now()}
		}
		v.pending.add(a.expected)
		v.routing = v.routing || (c.Role == config.RoleNormal && a.isRouted() && !a.onward)
		v.sending = v.sending || (c.Role == config.RoleNormal && a.sending)
		v.electing = v.electing || a.hasRole
		if c.Role == config.RoleInterRouter {
			v.inMesh = true
		} else {
			v.leaving = append(v.leaving, a)
		}
	}
	v.withheld = v.withheld || s.withholds() // a sender may have left in the meantime
	v.pending.anywhere = v.pending.anywhere || v.withheld
	v.sending = v.sending || v.withheld
	return v
}

// hasBacklog reports whether messages wait for credit at the address with this key. Their senders may have left.
func (s *shutdown) hasBacklog(v *survey, key string) bool {
	if v.backlog == nil {
		v.backlog = make(map[string]bool)
		s.State.Shared.Table.Active(func(a *forward.Address) {
			if a.Measure().Waiting > 0 {
				v.backlog[a.Key] = true
			}
		})
	}
	return v.backlog[key]
}

// partFinished ends each connection that has no messages in flight and expects none, unless its role is inter-router. That
// includes edge connections, and so the uplink of an edge router. It returns true when only inter-router connections are
// left, and no message waits that another router could still take.
func (s *shutdown) partFinished() (done bool) {
	v := s.survey()
	// A receiver that gets messages and sends none loses nothing by staying.
	s.stalled = slices.ContainsFunc(v.leaving, func(c *activity) bool {
		unserved := c.sends || (c.got == 0 && time.Since(s.fed[c.ID].at) >= settlingSettled)
		return c.receives() && v.pending.reaches(c) && !c.sending && unserved
	})
	hasEdges := slices.ContainsFunc(v.leaving, func(c *activity) bool { return c.Role == config.RoleEdge })
	// After a long pause the jobs have not been seen for the settling time, and a single poll does not prove that they are gone.
	v.hasJobs = s.jobs.step(!v.inMesh && !hasEdges) || s.paused > maxPause
	s.unattended = !slices.ContainsFunc(v.leaving, func(c *activity) bool { return !c.isUplink() })

	var finished []*activity
	busy := make(map[*listen.Connector]bool) // the connections of a pool end together
	subscribed := make(map[string]bool)
	for _, c := range v.leaving {
		if s.isFinished(c, v) {
			finished = append(finished, c)
			continue
		}
		if c.Connector != nil {
			busy[c.Connector] = true
		}
		if s.keepsSubscriptions(c, v) {
			for _, key := range c.sources {
				subscribed[key] = !s.hasBacklog(v, key) // a subscriber that is behind would keep the connection for ever
			}
		}
	}
	s.hideSubscriptions(subscribed)
	for _, c := range finished {
		// Check again: since the first check, messages may have moved to c from a sender that was checked later.
		if !busy[c.Connector] && s.look(c.Connection).idle() {
			s.part(c.Connection)
		}
	}
	switch {
	case len(v.leaving) > 0, v.withheld:
		return false
	case !v.inMesh:
		return !v.hasJobs || s.Isolate == nil // otherwise a neighbour may still connect
	}
	if len(s.State.Undelivered()) > 0 {
		s.undeliveredAt = time.Now()
	}
	// Another router may still return the last messages, and its credit for them could not arrive after the withdrawal.
	return !v.hasJobs && time.Since(s.undeliveredAt) >= returnTime
}

func (s *shutdown) isFinished(c *activity, v *survey) bool {
	switch {
	case c.Role == config.RoleNormal && time.Since(s.busyAt[c.ID]) < settling:
		return false // some libraries discard an outcome that arrives together with the end of the connection
	case c.isUplink() && (v.electing || v.hasJobs || v.sending || len(s.announced) > 0):
		return false // its end would make a standby worker active, and jobs may need even a standby uplink
	case c.onward && v.routing:
		return false // clients go before their brokers: libraries recover from a lost connection, but not from a detached link
	case !c.idle():
		return false
	case !c.receives(): // the link for an anonymous sender's message to a broker is attached only when that message has arrived
		return c.Role != config.RoleRouteContainer || !v.pending.reaches(c)
	}
	return !s.expectsMessages(c, v)
}

// expectsMessages reports whether the receivers of c may still get messages that are at this router, or on their way to it.
func (s *shutdown) expectsMessages(c *activity, v *survey) bool {
	awaitsQueued := slices.ContainsFunc(c.sources, func(key string) bool { return s.hasBacklog(v, key) || s.jobs.needsReader(key) })
	return time.Since(s.times.began) < settling || v.pending.reaches(c) || awaitsQueued
}

// keepsSubscriptions reports whether the subscriptions of an unfinished connection stay announced. A subscription's messages
// must not keep a client connected. So a client that also sends keeps no subscription, since it may answer each message. A client
// that waits for messages from other senders keeps its subscriptions only until the router has cut those senders off.
func (s *shutdown) keepsSubscriptions(c *activity, v *survey) bool {
	if c.Role == config.RoleEdge {
		return c.In
	}
	awaitsSenders := time.Since(s.times.began) < grace+2*settling && s.expectsMessages(c, v)
	return !c.sends && (c.working || awaitsSenders)
}

func (s *shutdown) isAnnounced(key string) bool { return s.announced[key] != nil }

// hideSubscriptions hides the announced subscriptions, except for those whose keys are in keep.
func (s *shutdown) hideSubscriptions(keep map[string]bool) {
	for key, a := range s.announced {
		if !keep[key] {
			a.Hide()
			delete(s.announced, key)
		}
	}
}

// part ends a connection in the way from which its peer recovers fastest. Routers and brokers get a close with the reason,
// and so do the sluice commands, which do not reconnect. Other clients are disconnected with Driver.HangUp.
func (s *shutdown) part(c *live.Connection) {
	if s.parted[c.ID] {
		return
	}
	s.parted[c.ID] = true
	if c.Connector != nil {
		c.Connector.End()
	}
	why := Error(amqp.CondConnectionForced)
	if c.In && c.Role == config.RoleNormal && !isCommand(c) {
		c.Driver.HangUp(why)
	} else {
		c.Driver.Close(why)
	}
}

func isCommand(c *live.Connection) (is bool) {
	c.Driver.Do(func(tc *transport.Conn) { is = tc.Opened() && tc.Quirks().Command })
	return is
}
