package trunk

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/broker/relay"
	"sluice/router/broker/routes"
	"sluice/router/peer/admission"
	"sluice/router/wire/qd"
)

// Attach implements admission.Peer.
func (t *Trunk) Attach(r *admission.Request) {
	if qd.Kind(r.Attach) == "" && t.up {
		q := routes.Attach{Attach: r.Attach, Endpoint: r.Endpoint, Answer: r.Answer, Budgets: t.Budgets, Leftovers: r.Leftovers()}
		if !t.Router.Routes.Attach(&t.routed, q) {
			r.Answer(nil, nil, routes.NoRoute(r.Attach))
		}
		return
	}
	r.Answer(t.answer(r.Attach))
}

// answer answers the peer's attach of a link between routers.
func (t *Trunk) answer(a *frames.Attach) (transport.Link, *frames.Attach, *amqp.Error) {
	reply := qd.Reply(a)
	switch kind := qd.Kind(a); {
	case kind == "":
		return nil, nil, amqp.Errorf(qd.CondConnectionRole, "Link attach forbidden on inter-router connection: clients, tools and edge routers must connect to a listener with another role")
	case kind == qd.CapControl && a.Role == amqp.RoleSender && t.in == nil:
		t.in = t.controlIn(a)
		return t.in, reply, nil
	case kind == qd.CapControl && a.Role == amqp.RoleReceiver && t.out == nil:
		t.out = t.controlOut(a)
		return t.out, reply, nil
	case kind == qd.CapControl:
		return nil, nil, amqp.Errorf(amqp.CondNotAllowed, "a connection between routers has only one control link, but a second one was attached")
	case a.Role == amqp.RoleSender:
		reply.MaxMessageSize = t.Budgets.MaxMessageSize
		return t.dataIn(a), reply, nil
	case t.outs == dataLinks:
		return nil, nil, amqp.Errorf(amqp.CondNotAllowed, "a connection between routers has at most %d data links, but another one was attached", dataLinks)
	}
	s := t.way.NewWhole(t.outs)
	t.outs++
	return s, reply, nil
}

// Attached implements admission.Peer.
func (t *Trunk) Attached(l transport.Link) {
	switch l := l.(type) {
	case *links.ControlReceiver:
		l.Begin()
		t.has(&t.haveIn)
	case *links.ControlSender:
		t.has(&t.haveOut)
	case *links.Receiver:
		l.Begin()
	case *links.Sender:
		l.Answered(nil)
	case *relay.Receiver:
		l.Begin()
	}
}

// streamBytes is the budget of a session for one stream, in bytes: what a message
// that is not taken occupies here.
const streamBytes = 1 << 20

// peerSession returns the budget of the nth session that another sluice router
// begins: those for control and whole messages come first, if it has made the
// connection.
func (t *Trunk) peerSession(n int) int {
	if !t.Connects && n <= 1+dataLinks {
		return 0
	}
	return streamBytes
}
