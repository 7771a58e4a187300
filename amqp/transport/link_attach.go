package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
)

// Initiated is a link that this end attaches, and wants to know what becomes of
// that. Of both methods at most one is called, and once; neither is, if this end
// detaches the link before.
type Initiated interface {
	Link
	// Answered tells that the peer has attached its end: the link may be used.
	// The answer may be kept.
	Answered(*frames.Attach)
	// Refused tells why there will be no answer: the peer refused the link, or
	// session or connection ended before. There is always an error. Gone follows.
	Refused(CloseCause)
}

// Detached is a link that wants to know why it ends, if it does not end itself: the
// peer detached it, or the link was stolen, or its session or connection has ended.
// Gone follows.
type Detached interface{ Detached(CloseCause) }

// Attach attaches l to the session with a, of which the handle is filled in
// (§2.6.3). It may be called as soon as the session has been begun. Nothing is
// sent on the link before the peer has answered, which l is told if it is an
// Initiated; frames of the peer come after that, too.
//
// It fails, without harm to the session, when the session has ended, when a link
// of this name and direction is there, when no handle is left, and with
// amqp:frame-size-too-small when the peer does not take a frame that holds a.
func (s *Session) Attach(l Link, a *frames.Attach) (*Endpoint, error) {
	if s.Ended() {
		return nil, LinkErrorf(amqp.CondIllegalState, "link %q cannot be attached: the session has ended", a.Name)
	}
	k := linkName{a.Name, a.Role}
	if s.conn.names[k] != nil {
		return nil, LinkErrorf(amqp.CondNotAllowed, "the connection already has a link %q", a.Name)
	}
	h, ok := s.allocate()
	if !ok {
		return nil, LinkErrorf(amqp.CondResourceLimitExceeded,
			"link %q cannot be attached: the session has reached its limit of links, which is %d", a.Name, int64(min(s.handleMax, s.remoteHandleMax))+1)
	}
	a.Handle = uint32(h)
	if !s.conn.put(s.localChannel, a) {
		s.release(h)
		return nil, LinkErrorf(amqp.CondFrameSizeTooSmall,
			"link %.100q cannot be attached: its attach frame does not fit into the max-frame-size of the next router or broker, which is %d bytes", a.Name, s.conn.maxFrameSize)
	}
	e := &Endpoint{session: s, link: l, name: a.Name, role: a.Role, localHandle: h}
	s.byHandle[h] = e
	e.countLink(1)
	s.conn.names[k] = e
	s.await(e, k)
	l.Bind(e)
	return e, nil
}

// await enters e among those that the peer has to answer. A name may be used
// again after a detach that has overtaken the answer; answers come in order.
func (s *Session) await(e *Endpoint, k linkName) {
	first := s.pending[k]
	if first == nil {
		if s.pending == nil {
			s.pending = make(map[linkName]*Endpoint)
		}
		s.pending[k] = e
		return
	}
	for first.nextPending != nil {
		first = first.nextPending
	}
	first.nextPending = e
}

// answered returns the endpoint that an attach of the peer answers, and nil if
// there is none. Where both ends have attached the same link at the same time
// each takes the other's attach as its answer (§2.6.3).
func (s *Session) answered(name string, role amqp.Role) *Endpoint {
	k := linkName{name, role}
	e := s.pending[k]
	switch {
	case e == nil:
	case e.nextPending != nil:
		s.pending[k], e.nextPending = e.nextPending, nil
	default:
		delete(s.pending, k)
	}
	return e
}

// handleAnswer completes an attach of ours. A link whose answer is malformed is detached.
func (s *Session) handleAnswer(e *Endpoint, f *frames.Attach, malformed error) {
	s.byRemote.set(f.Handle, e)
	if e.state == detachSent {
		return // the peer's detach follows
	}
	if malformed != nil {
		e.revoke(invalidFrame(malformed).Wire)
		return
	}
	// §2.6.3: a peer that does not make its terminus refuses the link, and says
	// why in the detach that follows.
	refused := f.Source == nil
	if e.role == amqp.RoleSender {
		refused = f.Target.IsNull()
	}
	if refused {
		e.state = attachRefused
		return
	}
	e.state = attached
	e.Touch()
	if l, ok := e.link.(Initiated); ok {
		l.Answered(f)
	}
}

// limitHandles ends the links whose handles are above the handle-max of the
// peer's begin, which has come after they were attached. The peer may close the
// connection because of them (§2.7.2); one that does not is told.
func (s *Session) limitHandles() {
	for h := uint64(s.remoteHandleMax) + 1; h < uint64(len(s.byHandle)); h++ {
		if e := s.byHandle[h]; e != nil && e.link != nil {
			e.revoke(amqp.Errorf(amqp.CondResourceLimitExceeded, "the next router or broker limits the links of a session to %d, and this link is one too many", int64(s.remoteHandleMax)+1))
		}
	}
}

// revoke detaches a link that has not asked for it, or refuses one that waits for its
// answer.
func (e *Endpoint) revoke(err *amqp.Error) {
	if e.state == attachReceived {
		e.withdraw(&frames.Detach{Closed: true, Error: err}, CloseCause{Err: err})
		return
	}
	e.tell(CloseCause{Err: err})
	e.Detach(true, err)
}

// tell lets the link know why it ends.
func (e *Endpoint) tell(why CloseCause) {
	e.endedByPeer = why.Remote
	if e.state == attached {
		if l, ok := e.link.(Detached); ok {
			l.Detached(why)
		}
		return
	}
	if l, ok := e.link.(Initiated); ok {
		if why.Err == nil {
			why.Err = amqp.Errorf(amqp.CondDetachForced, "the next router or broker did not attach the link, and gave no reason")
		}
		l.Refused(why)
	}
}
