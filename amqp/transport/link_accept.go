package transport

import (
	"bytes"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/frames"
)

// A request is an attach of the peer that the layer above has not answered yet. Those of link
// routes are answered when a broker has answered, and all others at once.
type request struct {
	attach    *frames.Attach
	flow      *frames.Flow     // of the link, that has come meanwhile; nil for none
	withdrawn func(CloseCause) // nil for none
	bytes     int              // that it counts, 0 while Handler.Attach runs
	until     time.Time
	early     bool // the peer has an answer already (early_answer.go)
}

// handleAttach passes an attach of the peer on to the handler, or completes one
// of this end (§2.6.3). The frame had so many bytes. If it is malformed, f says only which
// link it is for, and that link is refused: the others are none the worse for it.
func (s *Session) handleAttach(f *frames.Attach, bytes int, malformed error) error {
	if s.state != sessionMapped {
		return nil
	}
	if f.Handle > s.handleMax {
		return connErrorf(amqp.CondFramingError, "the session has too many links: handle %d is above the handle-max of %d", f.Handle, s.handleMax)
	}
	if s.byRemote.get(f.Handle) != nil {
		return sessionErrorf(amqp.CondHandleInUse, "link %q was attached with handle %d, which another link already has", f.Name, f.Handle)
	}
	role := !f.Role
	if s.pending != nil {
		if e := s.answered(f.Name, role); e != nil {
			s.handleAnswer(e, f, malformed)
			return nil
		}
	}
	if s.steal(f.Name, role); s.state != sessionMapped {
		return nil // the session could not do without the other link
	}
	h, ok := s.allocate()
	if !ok {
		return sessionErrorf(amqp.CondResourceLimitExceeded, "the session has reached its limit of links")
	}
	e := &Endpoint{session: s, state: attachReceived, name: f.Name, role: role, localHandle: h, request: &request{attach: f}}
	e.dynamic = f.Source != nil && f.Source.Dynamic
	s.byHandle[h], s.anyLink = e, true
	s.commitWindow()
	s.byRemote.set(f.Handle, e)
	s.usedHandles = max(s.usedHandles, f.Handle+1)
	s.conn.names[linkName{f.Name, role}] = e
	e.bytes = linkCost + 2*int64(bytes)
	s.charge(e.bytes)
	if malformed != nil {
		e.Refuse(invalidFrame(malformed).Wire)
		return nil
	}
	// A peer that has much may still receive: that frees memory.
	if h := s.conn.cfg.Holder; (role == amqp.RoleReceiver || h.Router()) && s.conn.refusesObjects() || h.Room() < 0 {
		if s.conn.ignoresRefusals() {
			return &ConnError{s.conn.errMemory("links")}
		}
		e.Refuse(s.conn.errMemory("links"))
		return nil
	}
	s.conn.handler.Attach(e, f)
	if e.state == attachReceived {
		s.conn.await(e, bytes)
	}
	return nil
}

// Accept answers the peer's attach with a link, and with reply, in which handle,
// name and role are filled in. The Attached of the handler follows, and then the
// flow that has come for the link meanwhile.
//
// The link is taken in any case. It is gone at once where the peer has taken its
// attach back, where the reply does not fit into the peer's frames, and where it
// lacks the shared subscriptions that an early answer has offered.
func (e *Endpoint) Accept(l Link, reply *frames.Attach) {
	l.Bind(e)
	if e.state != attachReceived {
		l.Gone(true)
		return
	}
	if e.lacksPromisedSharing(reply) {
		durable := e.request.attach.Source.Outlives()
		e.Refuse(errNoSharedSubs)
		l.Gone(!durable) // closing would delete the subscription and its messages
		return
	}
	c := e.session.conn
	reply.Name, reply.Handle, reply.Role = e.name, uint32(e.localHandle), e.role
	if !e.request.early && !c.put(e.session.localChannel, reply) {
		e.Refuse(amqp.Errorf(amqp.CondFrameSizeTooSmall,
			"the router's answer to the attach does not fit into the client's max-frame-size of %d bytes", c.maxFrameSize))
		l.Gone(true)
		return
	}
	early := e.request.flow
	c.answer(e)
	e.state, e.link = attached, l
	e.Touch()
	e.countLink(1)
	c.handler.Attached(l)
	if early != nil && e.state == attached {
		e.Contain(e.handleFlow(early))
	}
}

// Refuse answers the peer's attach with an error. It does nothing where the peer
// has taken its attach back.
func (e *Endpoint) Refuse(err *amqp.Error) { e.refuse(&frames.Detach{Closed: true, Error: err}) }

// Withdrawn has f called if the peer's attach needs no answer any more: because
// the peer has detached the link or attached another of its name, because its
// session has ended, or because the answer has taken too long. A link route needs
// that: it has begun to attach a link to a broker, and ends it again.
func (e *Endpoint) Withdrawn(f func(CloseCause)) {
	if e.request != nil {
		e.request.withdrawn = f
	}
}

// refuse sends an attach without terminus and then the detach (§2.6.3). It leaves out both
// termini: go-amqp takes the link for attached otherwise, up to its version 1.5.
func (e *Endpoint) refuse(detach *frames.Detach) {
	if e.state != attachReceived {
		return
	}
	s, reply, early := e.session, e.emptyAnswer(), e.request.early
	s.conn.ReportRefusal(Refusal{Err: detach.Error, Attach: e.request.attach})
	s.conn.answer(e)
	s.forget(e)
	e.state = detachSent
	if !early && !s.conn.put(s.localChannel, reply) {
		s.End(amqp.Errorf(amqp.CondFrameSizeTooSmall, "the link name is too long for the client's max-frame-size of %d bytes",
			s.conn.maxFrameSize))
		return
	}
	detach.Handle = uint32(e.localHandle)
	s.conn.send(s.localChannel, detach)
	e.refused = true
	s.conn.refused++
	s.charge(refusedCost - e.bytes)
	e.name, e.bytes = "", refusedCost // until the peer has answered
}

// emptyAnswer returns an answer to the peer's attach that has no terminus.
func (e *Endpoint) emptyAnswer() *frames.Attach {
	return &frames.Attach{
		Name: e.name, Handle: uint32(e.localHandle), Role: e.role, SenderSettleMode: e.request.attach.SenderSettleMode,
		HasInitialDeliveryCount: e.role == amqp.RoleSender,
	}
}

// withdraw refuses a link, not on behalf of the layer above, which is told.
func (e *Endpoint) withdraw(detach *frames.Detach, why CloseCause) {
	f := e.request.withdrawn
	e.refuse(detach)
	if f != nil {
		f(why)
	}
}

// await notes that an attach will be answered later.
func (c *Conn) await(e *Endpoint, bytes int) {
	e.request.until = clock.Time(c.Now).Add(answerTime)
	c.requests = append(c.requests, e)
	c.charge(e, requestOverhead+bytes)
}

// charge counts bytes of an attach that waits for its answer. One that is too much
// is refused.
func (c *Conn) charge(e *Endpoint, bytes int) {
	e.request.bytes += bytes
	c.requested += bytes
	if c.requested > requestLimit {
		e.revoke(amqp.Errorf(amqp.CondResourceLimitExceeded, "too many links of this connection wait for the answer of a broker"))
	}
}

// answer ends the wait for an answer.
func (c *Conn) answer(e *Endpoint) {
	if e.request.bytes > 0 {
		i := slices.Index(c.requests, e)
		c.requests = slices.Delete(c.requests, i, i+1)
		c.requested -= e.request.bytes
	}
	e.request = nil
}

// expireRequests refuses the links that have waited for too long.
func (c *Conn) expireRequests(now time.Time) {
	for len(c.requests) > 0 && !now.Before(c.requests[0].request.until) {
		c.requests[0].revoke(amqp.Errorf(amqp.CondInternalError, "the broker did not answer the attach within %v", answerTime))
	}
}

// keepFlow keeps a flow that comes before the link is there: the latest, unless
// an earlier one says more.
func (e *Endpoint) keepFlow(f *frames.Flow) {
	old, kept := e.request.flow, *f
	if old != nil && old.HasLinkCredit && !f.HasLinkCredit {
		old.Echo = old.Echo || f.Echo
		return
	}
	kept.Echo = f.Echo || old != nil && old.Echo
	kept.Properties = bytes.Clone(f.Properties)
	more := len(kept.Properties)
	if old != nil {
		more -= len(old.Properties)
	}
	e.request.flow = &kept
	e.session.conn.charge(e, more)
}
