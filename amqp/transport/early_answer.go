package transport

import (
	"slices"

	"sluice/amqp"
)

// A peer with the quirk needsAnswers may not restore a link whose attach was unanswered when its connection ended. So it
// gets its own termini back before the link exists. Accept then sends nothing, and Refuse only the detach.

// AnswerEarly answers an attach that will wait for long, if the peer needs that and the answer can be foreseen.
func (e *Endpoint) AnswerEarly() {
	if e.state != attachReceived {
		return
	}
	source, target := e.request.attach.Source, e.request.attach.Target.Target
	if source != nil && source.Dynamic || target != nil && target.Dynamic {
		return
	}
	looksUp := source == nil && e.request.attach.Role == amqp.RoleReceiver // a durable subscription
	if !looksUp && !e.expectsSharedSubs() {
		e.answerEarly()
	}
}

// expectsSharedSubs reports whether the peer gives the link up unless the answer offers shared subscriptions.
func (e *Endpoint) expectsSharedSubs() bool {
	source := e.request.attach.Source
	return e.session.conn.quirks.JMS && source != nil && slices.Contains(source.Capabilities, "shared")
}

// AnsweredEarly reports whether a link that is being accepted has had its answer, with an initial-delivery-count of 0.
func (e *Endpoint) AnsweredEarly() bool { return e.request != nil && e.request.early }

func (e *Endpoint) answerEarly() {
	c, r := e.session.conn, e.request
	if !c.quirks.needsAnswers() || c.gone || r.early {
		return
	}
	reply := e.emptyAnswer()
	reply.Source, reply.Target = r.attach.Source, r.attach.Target
	if e.expectsSharedSubs() { // the connection is ending, so the broker decides at the next attach
		reply.OfferedCapabilities = []amqp.Symbol{"SHARED-SUBS"}
	}
	r.early = c.put(e.session.localChannel, reply)
}

// answerBeforeEnd is called just before the connection ends. No detach follows, so that the peer restores its links.
func (c *Conn) answerBeforeEnd() {
	for _, e := range c.requests {
		e.answerEarly()
	}
}
