package uplink

import (
	"strconv"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/base/lock"
	"sluice/router/broker/routes"
	"sluice/router/wire/qd"
)

// Link routes of the network. Before a client of this router is answered, the interior router
// is asked whether its address is a link route: then the link goes on there. The other way
// round it is told of the link routes that lead to containers here.

const (
	askPatience = 3 * time.Second // for the answer to a question
	askQueue    = 1 << 20         // bytes of questions that wait
	replyCredit = 250
	replyBytes  = 64 << 10 // the largest reply

	typeRoute = "org.apache.qpid.dispatch.router.connection.linkRoute"
)

// asking is what an edge router knows of link routes beyond, and what others know of its own.
// It implements routes.Beyond.
type asking struct {
	mu     lock.Mutex[asking] // guards the fields below
	up     *Uplink            // that can be asked; nil for none
	open   map[string]*question
	number uint64
	own    map[string]route // routes that lead to somebody here, by name
}

// MayManage reports whether there is an uplink whose interior router lets this router use its management.
func (s *Shared) MayManage() bool {
	s.asking.mu.Lock()
	defer s.asking.mu.Unlock()
	return s.asking.up != nil
}

// A route is one of this router.
type route struct {
	d       routes.Direction
	pattern string
}

// A question is whether an address is a link route. Its answer is given under the lock of the
// client's connection.
type question struct {
	client *transport.Conn
	asked  time.Time
	answer func(to *transport.Conn, routed bool)
	to     *transport.Conn
	routed bool
}

// end posts the answer to the client's connection.
func (q *question) end() {
	q.client.PostFunc(nil, func() { q.answer(q.to, q.routed) })
}

// Ask implements routes.Beyond.
func (s *Shared) Ask(client *transport.Conn, text string, sends bool, answer func(to *transport.Conn, routed bool)) bool {
	a := &s.asking
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.up == nil {
		return false
	}
	a.number++
	id := "client-" + strconv.FormatUint(a.number, 16)
	b, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: a.up.replyTo, CorrelationID: id},
		ApplicationProperties: encoding.Map{{Key: "version", Value: uint32(1)}, {Key: "opcode", Value: uint32(1)}},
		Body:                  []any{text, sends},
	}).Append(nil)
	if err != nil || a.up.lookup.Send(b, true, nil) != nil {
		return false
	}
	if a.open == nil {
		a.open = make(map[string]*question)
	}
	a.open[id] = &question{client: client, asked: time.Now(), answer: answer, routed: text == "$coordinator"} // see Expire
	return true
}

// Conn returns the connection to the interior router that Ask asks; nil if there is none.
func (s *Shared) Conn() *transport.Conn {
	s.asking.mu.Lock()
	defer s.asking.mu.Unlock()
	if s.asking.up == nil {
		return nil
	}
	return s.asking.up.Conn
}

// Expire answers the questions that have waited for too long: their addresses are like any
// other, but the router must not stand in for a broker's coordinator. It is called about once a second.
func (s *Shared) Expire(now time.Time) {
	s.asking.endAll(func(q *question) bool { return now.Sub(q.asked) >= askPatience })
}

func (a *asking) endAll(which func(*question) bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, q := range a.open {
		if which(q) {
			delete(a.open, id)
			q.end()
		}
	}
}

// Route tells the network of a link route that has begun or ended to lead to somebody here. It
// is called under the lock of the routes.
func (s *Shared) Route(key string, active bool) {
	a := &s.asking
	name := s.Identity.ID + "/proxyLinkRoute/" + key
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.own == nil {
		a.own = make(map[string]route)
	}
	if delete(a.own, name); active {
		d, p := routes.Spell(key)
		a.own[name] = route{d, p}
	}
	if a.up != nil {
		a.tell(name, active)
	}
}

// tell has the interior router make or end a route to this one. It is called under mu.
func (a *asking) tell(name string, active bool) {
	operation, body := "DELETE", encoding.Map{}
	if active {
		operation = "CREATE"
		r := a.own[name]
		body = encoding.Map{
			{Key: "type", Value: typeRoute}, {Key: "pattern", Value: r.pattern}, {Key: "direction", Value: r.d.String()}, {Key: "name", Value: name},
		}
	}
	b, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: a.up.replyTo, CorrelationID: name},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: operation}, {Key: "type", Value: typeRoute}, {Key: "name", Value: name}},
		Body:                  body,
	}).Append(nil)
	if err == nil {
		a.up.manage.Send(b, false, nil)
	}
}

// attachAsking attaches the links for questions and their answers. An interior router that does
// not want them can do without.
func (u *Uplink) attachAsking(core *transport.Session) error {
	a := qd.Attach(amqp.RoleReceiver, "", "")
	a.Source.Dynamic, a.Target = true, messaging.TargetField{}
	replies := links.NewControlReceiver(nil, links.ControlReceiverOptions{
		Credit: replyCredit, MaxMessageSize: replyBytes, Deliver: u.replied,
		ControlEvents: links.ControlEvents{
			Answered: func(a *frames.Attach) { u.replyTo = a.Source.Address; u.asks() },
			Ended:    func(transport.CloseCause) { u.asksNoMore() },
		},
	})
	if _, err := core.Attach(replies, a); err != nil {
		return err
	}
	for _, l := range []struct {
		to     **links.ControlSender
		target string
	}{{&u.manage, address.Management}, {&u.lookup, qd.Lookup}} {
		*l.to = links.NewControlSender(nil, links.ControlSenderOptions{
			QueueBytes: askQueue,
			ControlEvents: links.ControlEvents{
				Answered: func(*frames.Attach) { u.asks() },
				Ended:    func(transport.CloseCause) { u.asksNoMore() },
			},
		})
		a = qd.Attach(amqp.RoleSender, "", l.target)
		a.Source = nil
		if _, err := core.Attach(*l.to, a); err != nil {
			return err
		}
	}
	return nil
}

// asks counts the links for questions that are there. With the last of them questions begin.
func (u *Uplink) asks() {
	if u.asking++; u.asking < 3 || u.closed {
		return
	}
	a := &u.Shared.asking
	a.mu.Lock()
	defer a.mu.Unlock()
	a.up = u
	for name := range a.own {
		a.tell(name, true)
	}
}

// asksNoMore answers all questions that are open, if this uplink has them.
func (u *Uplink) asksNoMore() {
	a := &u.Shared.asking
	a.mu.Lock()
	mine := a.up == u
	if mine {
		a.up = nil
	}
	a.mu.Unlock()
	if mine {
		a.endAll(func(*question) bool { return true })
	}
}

// replied reads the answer to a question, or to a request for a link route.
func (u *Uplink) replied(m links.ControlMessage) {
	m.Done(messaging.Accepted)
	r, err := messaging.DecodeMessage(m.Bytes)
	if err != nil || r.Properties == nil {
		return
	}
	id, _ := r.Properties.CorrelationID.(string)
	a := &u.Shared.asking
	a.mu.Lock()
	defer a.mu.Unlock()
	if q := a.open[id]; q != nil {
		delete(a.open, id)
		if list, _ := r.Body.([]any); len(list) >= 2 {
			if q.routed, _ = list[0].(bool); list[1] == true {
				q.to = u.Conn
			}
		}
		q.end()
		return
	}
	if _, ours := a.own[id]; !ours {
		return
	}
	for _, p := range r.ApplicationProperties {
		if n, is := encoding.Integer(p.Value); is && p.Key == "statusCode" && n >= 400 {
			u.Control.Unrouted(u, id, n)
		}
	}
}
