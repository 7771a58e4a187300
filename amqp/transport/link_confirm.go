package transport

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/frames"
)

// A relay passes a detach on, and answers it when the next hop has answered. Deferring and AnswerDetach are for the link
// that receives the detach, and DetachAndWait is for the link that passes it on.

// detachTimeout is how long DetachAndWait waits for the peer's detach.
const detachTimeout = 10 * time.Second

// Deferring is a link that may answer the peer's detach later.
type Deferring interface {
	// DefersDetach is called before Detached and Gone. After true, the layer above must call
	// Endpoint.AnswerDetach within a bounded time.
	DefersDetach() bool
}

// deferDetach handles the peer's detach without answering it, if the link asks for that. It reports whether it has done so.
func (e *Endpoint) deferDetach(f *frames.Detach) bool {
	l, ok := e.link.(Deferring)
	if !ok || e.state != attached || e.cutoff.detachSent || !l.DefersDetach() {
		return false
	}
	s := e.session
	e.tell(CloseCause{Err: f.Error, Remote: true})
	s.unlink(e, f.Closed)
	if s.state == sessionMapped {
		s.byRemote.remove(f.Handle)
		e.state = detachReceived
		e.peerClosed = f.Closed
		s.conn.names[linkName{e.name, e.role}] = e // so that steal can answer the detach if the peer reuses the name
	}
	return true
}

// AnswerDetach sends the answer to a deferred detach. It does nothing if none is due.
func (e *Endpoint) AnswerDetach(err *amqp.Error) {
	if e.state != detachReceived {
		return
	}
	s := e.session
	e.sendDetach(e.peerClosed, err)
	s.forget(e)
	e.goes()
	s.release(e.localHandle)
	s.charge(-e.bytes)
}

// A pendingDetach is a detach that this end has sent with DetachAndWait, and the deadline for the peer's answer.
// It is guarded by the connection's lock.
type pendingDetach struct {
	endpoint *Endpoint
	deadline time.Time
}

// DetachAndWait is Detach, and calls done once: with the peer's answer, when the session has ended,
// or with an error after detachTimeout.
func (e *Endpoint) DetachAndWait(closed bool, err *amqp.Error, done func(CloseCause)) {
	if e.link == nil {
		done(CloseCause{})
		return
	}
	c := e.session.conn
	e.confirmed = done
	c.detaching = append(c.detaching, pendingDetach{e, clock.Time(c.Now).Add(detachTimeout)})
	e.Detach(closed, err)
}

// confirm ends the wait of DetachAndWait, if there is one.
func (e *Endpoint) confirm(why CloseCause) {
	if done := e.confirmed; done != nil {
		e.confirmed = nil
		done(why)
	}
}

// expireDetaches fails the pending detaches whose deadline has passed, and removes the completed ones from the list.
func (c *Conn) expireDetaches(now time.Time) {
	pending := c.detaching
	c.detaching = nil
	for _, p := range pending {
		switch {
		case p.endpoint.confirmed == nil:
		case now.Before(p.deadline):
			c.detaching = append(c.detaching, p)
		default:
			p.endpoint.confirm(CloseCause{Err: amqp.Errorf(amqp.CondInternalError, "the broker did not answer the detach within %v", detachTimeout)})
		}
	}
}
