package server

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/forward"
	"sluice/router/listen"
)

// A shutdown that nobody feels has these steps. After the first, all of them together take no longer
// than shutdownTimeoutSeconds.
//
//	announce            /readyz says 503, and nothing else changes for shutdownDelaySeconds
//	accept nobody       listeners are closed
//	take nothing new    senders are asked to drain; other routers hear that nobody receives here
//	finish              what is under way gets its outcome; each client is let go when it has
//	                    nothing under way
//	leave the mesh      other routers hear that nothing lies behind this one
//	part                connections to other routers are closed

const (
	// settling is how long news take to arrive, and what was sent before they did. A client that
	// was told to stop, and does not say that it knows, has stopped when it has sent nothing for
	// so long.
	settling = 200 * time.Millisecond
	// settlingSettled is the same for a client that sends settled messages. It would not send
	// again what comes too late.
	settlingSettled = 600 * time.Millisecond
	// parting is how much of the time is left for closing connections.
	parting = time.Second
	// looking is the least time between two looks at what is still under way.
	looking = 5 * time.Millisecond
)

// Shutdown ends all connections gracefully, and then all tasks.
func (s *Server) Shutdown() {
	d := &shutdown{state: s.state, began: time.Now(), since: time.Now(), parted: make(map[uint64]bool), busyAt: make(map[uint64]time.Time)}
	deadline := d.since.Add(s.cfg.ShutdownTimeout)
	finished := deadline.Add(-min(parting, s.cfg.ShutdownTimeout/4))
	s.Store.Close()
	s.Tasks.close()
	for _, e := range s.Store.Listeners.All() {
		if l := e.Live.(*listener); l.cfg.HTTP {
			defer l.close() // it answers probes to the end
		} else {
			l.close()
		}
	}
	for _, e := range s.Store.Connectors.All() {
		e.Live.(*connector).End()
	}
	s.shared.Table.All((*forward.Address).Hide)
	if s.state.Network == nil {
		d.until(finished, d.clients)
	} else {
		d.until(finished.Add(-min(parting, s.cfg.ShutdownTimeout/4)), d.clients) // the rest is for messages in transit
		s.state.Network.Withdraw()
		d.since = time.Now()
		d.until(finished, d.routers)
	}
	d.rest()
	for time.Now().Before(deadline) && len(s.state.All()) > 0 {
		time.Sleep(looking)
	}
	for _, c := range s.state.All() {
		c.Driver.Abort()
	}
	s.Tasks.end()
}

// A shutdown is one in progress.
type shutdown struct {
	state  *live.State
	began  time.Time
	since  time.Time            // of the present step
	parted map[uint64]bool      // connections that have been ended, by their numbers
	busyAt map[uint64]time.Time // when each last waited for an outcome or a message
}

// until calls step until it returns true, or the time has come. Half of the time is left to what
// is waited for.
func (s *shutdown) until(end time.Time, step func() bool) {
	for {
		start := time.Now()
		if step() || !time.Now().Before(end) {
			return
		}
		time.Sleep(max(looking, time.Since(start)))
	}
}

// clients lets those go that have nothing under way any more. It returns true when there are
// none left.
func (s *shutdown) clients() (done bool) {
	var all []*underWay
	sending := false // some client still sends, or waits for outcomes
	routing := false // some client still has routed links
	for _, c := range s.state.All() {
		if s.parted[c.ID] {
			continue
		}
		v := s.look(c)
		if v.sent > 0 || v.got > 0 {
			s.busyAt[c.ID] = time.Now()
		}
		sending = sending || v.sending
		routing = routing || c.Role == config.RoleNormal && v.routed && !v.onward
		if c.Role != config.RoleInterRouter {
			all = append(all, v)
		}
	}
	// Clients go before the brokers of their routed links: libraries recover from a lost
	// connection, but not from a detached link.
	finished := func(c *underWay) bool {
		// Some libraries discard an outcome that arrives together with the end of the connection.
		if c.Role == config.RoleNormal && time.Since(s.busyAt[c.ID]) < settling {
			return false
		}
		return c.idle() && (!c.onward || !routing) && (!c.receives || !sending && time.Since(s.since) >= settling)
	}
	busy := make(map[*listen.Connector]bool) // the connections of a pool end together
	for _, c := range all {
		if c.Connector != nil && !finished(c) {
			busy[c.Connector] = true
		}
	}
	for _, c := range all {
		if finished(c) && !busy[c.Connector] {
			s.part(c.Connection)
		}
	}
	return len(all) == 0
}

// routers tells whether nothing is under way between routers any more.
func (s *shutdown) routers() (done bool) {
	if time.Since(s.since) < settling {
		return len(s.state.All()) == 0
	}
	for _, c := range s.state.All() {
		if !s.look(c).idle() {
			return false
		}
	}
	return true
}

// rest ends all connections. Those that receive come first: what they have not settled gets its
// outcome, and the others hear it.
func (s *shutdown) rest() {
	for _, receiving := range []bool{true, false} {
		for _, c := range s.state.All() {
			if !receiving || c.Role != config.RoleInterRouter && s.look(c).receives {
				s.part(c)
			}
		}
	}
}

// part ends a connection in the way from which its peer recovers fastest. Routers and brokers
// are told why.
func (s *shutdown) part(c *live.Connection) {
	if s.parted[c.ID] {
		return
	}
	s.parted[c.ID] = true
	why := amqp.Errorf(amqp.CondConnectionForced, "the router is shutting down")
	if c.In && c.Role == config.RoleNormal {
		c.Driver.HangUp(why)
	} else {
		c.Driver.Close(why)
	}
}

// underWay is what is under way on a connection.
type underWay struct {
	*live.Connection
	sent     int64 // messages of the peer that have no outcome, or that have not left
	got      int64 // messages that the peer has not settled, or that have not left for it
	receives bool
	sending  bool // the peer may send more, or waits for outcomes, on a link that was told to stop
	routed   bool // it has routed links
	onward   bool // it is the next hop of some of them
}

func (v *underWay) idle() bool { return v.sent == 0 && v.got == 0 && !v.sending }

// patience is for how long the peer of l must send nothing until it is believed to have stopped.
func patience(l *links.Status) time.Duration {
	if l.Counters.Presettled > 0 {
		return settlingSettled
	}
	return settling
}

// look looks at a connection, and tells its links to stop. Between interior routers only routed
// links are told: other messages find another path.
func (s *shutdown) look(c *live.Connection) *underWay {
	v := &underWay{Connection: c}
	c.Driver.Do(func(tc *transport.Conn) {
		tc.Sessions(func(ss *transport.Session) {
			if links.OldestSent(ss) != 0 {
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

func (s *shutdown) lookAtLink(v *underWay, link links.Link) {
	l := link.Status()
	v.routed, v.onward = v.routed || l.Routed(), v.onward || l.Onward
	if !l.In {
		v.receives = true
		v.got += l.Unsent + l.OutgoingBytes
		return
	}
	sent := l.Unsettled + min(l.SessionBytes, 1)
	v.sent += sent
	if v.Role != config.RoleInterRouter || l.Routed() {
		link.Stop()
		silent := min(time.Since(s.began), time.Since(clock.Time(l.LastDelivery)))
		v.sending = v.sending || sent > 0 || !link.Status().Stopped && silent < patience(&l)
	}
}
