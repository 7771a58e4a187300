package transport

import (
	"cmp"
	"slices"
	"time"
)

// Rationing is the last resort against a peer router that fills the memory although it has been asked to hold back, or that
// cannot be asked. Its sessions get no more incoming-window. But two such routers would wait for each other, so about once
// a second Conn.Relieve grants each session one window, called a ration. Of the sessions that carry streamed messages, only
// the session that has waited longest gets a ration.

// rationInterval is the least time between two rations.
const rationInterval = int64(900 * time.Millisecond)

// A ration is the rationing state of one session. It is guarded by the connection's lock.
type ration struct {
	waitsSince int64 // when the session began to wait for a window, by clock.Now; 0 if it is not waiting
	granted    bool  // the session may open one window despite rationing
}

// rationed reports whether there is no memory for another window of the session.
func (s *Session) rationed() bool {
	if s.carriesStreams() {
		return s.overcommits()
	}
	return s.holder.Router() && s.incomingLinks > 0 && s.conn.overruns()
}

// windowWithheld reports whether the window has to stay as it is.
func (s *Session) windowWithheld() bool {
	if s.ration.granted || !s.rationed() {
		return false
	}
	s.ration.waitsSince = cmp.Or(s.ration.waitsSince, s.conn.Now, 1)
	s.conn.withholding.Store(true)
	return true
}

// takeWindow reports whether the window may be opened, and uses up the ration.
func (s *Session) takeWindow() bool {
	if s.windowWithheld() {
		return false
	}
	s.ration = ration{}
	return true
}

// Withholding reports whether a window has been withheld since the last Relieve. It needs no lock.
func (c *Conn) Withholding() bool { return c.withholding.Load() }

// reopenWithheld retries the sessions whose windows have been withheld, longest waiting first, and grants the rations that
// are due.
func (c *Conn) reopenWithheld() {
	if !c.withholding.Swap(false) {
		return
	}
	var waiting []*Session
	c.Sessions(func(s *Session) {
		s.revokeIdleWindow()
		if s.ration.waitsSince != 0 && s.room() > s.unused() {
			waiting = append(waiting, s)
		} else {
			s.ration = ration{}
		}
	})
	slices.SortStableFunc(waiting, func(a, b *Session) int { return cmp.Compare(a.ration.waitsSince, b.ration.waitsSince) })
	due := c.Now >= c.nextRation
	if due {
		c.nextRation = c.Now + rationInterval
	}
	dueForStream := due
	for _, s := range waiting {
		if !s.carriesStreams() {
			s.ration.granted = s.ration.granted || due
		} else if dueForStream {
			s.ration.granted = true
			dueForStream = false
		}
		if !s.windowWithheld() {
			s.wantFlow()
		}
	}
}

// revokeIdleWindow takes back the window that a peer sluice router leaves unused between two streamed messages.
func (s *Session) revokeIdleWindow() {
	if s.anyDelivery && !s.inDelivery && s.carriesStreams() && s.conn.ping.active() && s.unused() > minStreamWindow {
		s.window = minStreamWindow
		s.largest = 0
		s.grant.revokeDue = true
		s.wantFlow()
	}
}
