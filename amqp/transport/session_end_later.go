package transport

import (
	"slices"
	"time"

	"sluice/amqp"
)

// Qpid Dispatch 1.19 answers the detach of a routed link only when its broker has answered. If the session ends in between,
// Dispatch keeps a link without its session, and can crash when it has a message for that link. So a session with Dispatch
// outlasts its detached links until it has the answers, also while the broker stalls. Dispatch also closes its connection to
// the broker if the link's name is used again in that time.

// maxEndDelay is how long such a session waits for the answers. It frees the channel if a broker never answers.
const maxEndDelay = 10 * time.Minute

// postponeEnd reports whether the end of the session has to wait for the answer to a detach, and if so starts that wait.
func (s *Session) postponeEnd() bool {
	if !s.conn.quirks.Dispatch || s.hasLinks() || !slices.ContainsFunc(s.byHandle, (*Endpoint).awaitsDetach) {
		return false
	}
	if s.endTimer == nil {
		s.endTimer = new(Timer)
		s.endTimer.Set(s.conn, maxEndDelay, s.endIfUnused)
	}
	return true
}

// endIfAnswered is called after a detach of the peer. It sends a postponed end if no other answer is due.
func (s *Session) endIfAnswered() {
	if s.endTimer != nil && !slices.ContainsFunc(s.byHandle, (*Endpoint).awaitsDetach) {
		s.endIfUnused()
	}
}

// endIfUnused sends a postponed end, unless the session has got a new link in the meantime.
func (s *Session) endIfUnused() {
	s.stopEndTimer()
	if !s.hasLinks() {
		s.endNow(nil)
	}
}

func (s *Session) stopEndTimer() {
	if s.endTimer != nil {
		s.endTimer.Stop()
		s.endTimer = nil
	}
}

func (s *Session) hasLinks() bool {
	return slices.ContainsFunc(s.byHandle, func(e *Endpoint) bool { return e != nil && e.state != detachSent })
}

// awaitsDetach reports whether the peer has yet to answer the detach of this end. The endpoint may be nil.
func (e *Endpoint) awaitsDetach() bool { return e != nil && e.state == detachSent }

// Detaching reports whether the peer is Dispatch, and has yet to answer the detach of a link with this name.
func (c *Conn) Detaching(name string, role amqp.Role) bool {
	return c.unanswered[linkName{name, role}] != nil
}

func (c *Conn) noteDetaching(e *Endpoint) {
	if !c.quirks.Dispatch {
		return
	}
	if c.unanswered == nil {
		c.unanswered = make(map[linkName]*Endpoint)
	}
	c.unanswered[linkName{e.name, e.role}] = e
}

func (c *Conn) noteDetached(e *Endpoint) {
	if k := (linkName{e.name, e.role}); c.unanswered[k] == e {
		delete(c.unanswered, k)
	}
}
