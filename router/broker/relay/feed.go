package relay

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
)

// A Feed is a routed link whose messages come from an address of this router, and not from a link of the client. It
// is placed, named and ended like the far end of any relay, but the link is a links.Sender. The near end has no link.
type Feed struct {
	relay  Relay
	sender *links.Sender
}

// NewFeed returns the feed that attaches s at the next hop. The feed's methods must be called under the lock of the client's
// connection. The callback q.Answer runs under the same lock: without an error when s has become a destination of its
// address, and with an error when s was refused or has ended.
func NewFeed(q Request, s *links.Sender) *Feed {
	f := &Feed{sender: s}
	r := &f.relay
	r.request = q
	r.near = &r.in.end
	r.far = &r.out.end
	*r.near = end{relay: r, other: r.far, post: (*feedNear)(f), conn: q.Endpoint.Conn()}
	*r.far = end{relay: r, other: r.near, post: (*feedFar)(f), link: s}
	w := &links.Watch{
		Client: q.Client,
		Unused: func(a *frames.Attach) bool {
			s.Join()
			r.far.joins(a)
			return false
		},
		Ended: func(why transport.CloseCause) {
			if r.far.state != ended {
				r.far.Refused(why)
				r.far.gone(true)
			}
		},
	}
	jms := q.Client.IsJMS()
	w.Leaving = func() { f.leaving(w.Cause().Err, jms) }
	s.Watch(w)
	return f
}

// leaving is called when the link is about to end, before its messages get their outcomes. If the link has lost its broker,
// a JMS client is disconnected: these outcomes would make its send throw, but after a lost connection its library sends the
// messages again. If the link ends for another reason and has its own session, Sender.RejectCulprit rejects the message
// that has caused the end, provided that it can be identified.
func (f *Feed) leaving(cause *amqp.Error, jms bool) {
	far := f.relay.far
	lost := !far.conn.Opened() || hasCondition(cause, amqp.CondConnectionForced) || hasCondition(cause, CondLost)
	switch {
	case far.state != joined:
	case lost && jms:
		far.tell(postLost)
	case !lost && f.relay.request.Shared == nil: // another link may have ended a shared session
		f.sender.RejectCulprit()
	}
}

// Begin attaches the link. Answer may be called before it returns.
func (f *Feed) Begin() { f.relay.place() }

// Close detaches the link. Answer is not called any more.
func (f *Feed) Close() { f.relay.near.leave(true) }

// Recall makes the link leave its address, so that the messages that it has not sent are released. The link stays attached
// for the outcomes of sent messages, but takes no new ones.
func (f *Feed) Recall() { f.relay.near.tell(postDrained) }

// feedNear is a Feed under the lock of the client's connection.
type feedNear Feed

// HandlePost implements transport.PostHandler.
func (f *feedNear) HandlePost(p *transport.Post) {
	r := &f.relay
	switch near := r.near; {
	case near.state == ended:
	case p.Kind == postPlaced:
		r.placed()
	case p.Kind == postLost:
		links.ExpectReconnect(near.conn)
		near.conn.Close(amqp.Errorf(amqp.CondConnectionForced, "the link for %.256q has lost its broker", r.request.Info.Address))
	case p.Kind == postAnswered:
		near.state = joined
		r.request.Answer(f.sender, r.reply, nil)
	case p.Kind == postEnded:
		near.state = ended
		r.answerEnded()
	}
}

// feedFar is a Feed under the lock of the connection to the next hop.
type feedFar Feed

// HandlePost implements transport.PostHandler.
func (f *feedFar) HandlePost(p *transport.Post) {
	far := f.relay.far
	switch p.Kind {
	case postAttach:
		far.conn.InTurn(far.other.conn, func() {
			far.attach()
			far.ep = f.sender.Endpoint()
		})
	case postDrained:
		f.sender.Leave()
	case postEnded:
		far.follow()
	}
}
