package uplink

import (
	"net/http"
	"slices"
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
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// Link routes of the network. Before a client of this router is answered, the interior router
// is asked whether its address is a link route: then the link goes on there. The other way
// round it is told of the link routes that lead to containers here.
//
// The answer to a question is its outcome (wire/lookup.go). Qpid Dispatch sends a reply instead, and only to an edge router
// that may also use its management.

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
	mu      lock.Mutex[asking] // guards the fields below
	up      *Uplink            // that can be asked; nil for none
	manager *Uplink            // whose interior router takes requests to management; nil for none
	open    map[string]*question
	number  uint64
	own     map[string]route // routes that lead to somebody here, by name
}

// MayManage reports whether there is an uplink whose interior router lets this router use its management.
func (s *Shared) MayManage() bool {
	s.asking.mu.Lock()
	defer s.asking.mu.Unlock()
	return s.asking.manager != nil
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
	if a.up.ask(id, text, sends) != nil {
		return false
	}
	if a.open == nil {
		a.open = make(map[string]*question)
	}
	a.open[id] = &question{client: client, asked: time.Now(), answer: answer, routed: s.Routes.PresumesRoute(text)}
	return true
}

// ask sends a question. It is called under the lock of asking.
func (u *Uplink) ask(id, text string, sends bool) error {
	if u.peer.Sluice {
		return u.lookup.Send(qd.AppendTracked(nil, text, sends), false, func(outcome messaging.DeliveryState) { u.answered(id, outcome) })
	}
	b, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: u.replyTo, CorrelationID: id},
		ApplicationProperties: encoding.Map{{Key: "version", Value: uint32(1)}, {Key: "opcode", Value: uint32(1)}},
		Body:                  []any{text, sends},
	}).Append(nil)
	if err != nil {
		return err
	}
	return u.lookup.Send(b, true, nil)
}

// answered ends a question with its outcome, unless it has expired.
func (u *Uplink) answered(id string, outcome messaging.DeliveryState) {
	a := &u.Shared.asking
	a.mu.Lock()
	defer a.mu.Unlock()
	q := a.open[id]
	if q == nil {
		return
	}
	delete(a.open, id)
	routed, leads, ok := wire.ParseLookupAnswer(outcome)
	if ok {
		q.routed = routed
	}
	if leads {
		q.to = u.Conn
	}
	q.end()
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

// Expire answers the questions that have waited for too long, as routes.Table.PresumesRoute says.
// It is called about once a second.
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
	a.tell(name, active)
}

// tell has the interior router make or end a route to this one, if that is possible. It is called under mu.
func (a *asking) tell(name string, active bool) {
	if active && a.up != nil && a.up.confined {
		a.up.Control.Unrouted(a.up, name, http.StatusForbidden)
	}
	if a.manager == nil {
		return
	}
	operation, body := "DELETE", encoding.Map{}
	if active {
		operation = "CREATE"
		r := a.own[name]
		body = encoding.Map{
			{Key: "type", Value: typeRoute}, {Key: "pattern", Value: r.pattern}, {Key: "direction", Value: r.d.String()}, {Key: "name", Value: name},
		}
	}
	b, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: a.manager.replyTo, CorrelationID: name},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: operation}, {Key: "type", Value: typeRoute}, {Key: "name", Value: name}},
		Body:                  body,
	}).Append(nil)
	if err == nil {
		a.manager.manage.Send(b, false, nil)
	}
}

// attachAsking attaches the link for questions. An interior router that does not want it can do without.
func (u *Uplink) attachAsking(core *transport.Session) (err error) {
	if u.peer.Sluice {
		u.lookup, err = attachSender(core, wire.LookupTarget, askQueue, links.ControlEvents{
			Answered: func(a *frames.Attach) { u.beginLookups(core, slices.Contains(a.OfferedCapabilities, wire.CapManage)) },
			Ended:    func(transport.CloseCause) { u.asksNoMore() },
		})
		return err
	}
	if err = u.attachManagement(core); err != nil {
		return err
	}
	u.lookup, err = attachSender(core, qd.Lookup, askQueue, u.requestEvents())
	return err
}

// beginLookups is called when the interior router has attached the link to wire.LookupTarget.
func (u *Uplink) beginLookups(core *transport.Session, mayManage bool) {
	if u.closed {
		return
	}
	a := &u.Shared.asking
	a.mu.Lock()
	a.up = u
	u.confined = !mayManage
	a.tellAll()
	a.mu.Unlock()
	if mayManage {
		_ = u.attachManagement(core) // it fails only if the session is ending
	}
}

// attachManagement attaches the links for requests to management and their replies.
func (u *Uplink) attachManagement(core *transport.Session) (err error) {
	a := qd.Attach(amqp.RoleReceiver, "", "")
	a.Source.Dynamic, a.Target = true, messaging.TargetField{}
	events := u.requestEvents()
	events.Answered = func(a *frames.Attach) {
		u.replyTo = a.Source.Address
		u.asks()
	}
	replies := links.NewControlReceiver(nil, links.ControlReceiverOptions{
		Credit: replyCredit, MaxMessageSize: replyBytes, Deliver: u.replied, ControlEvents: events,
	})
	if _, err = core.Attach(replies, a); err != nil {
		return err
	}
	u.manage, err = attachSender(core, address.Management, askQueue, u.requestEvents())
	return err
}

// attachSender attaches a link on which this router sends to a service of the interior router.
func attachSender(core *transport.Session, target string, queueBytes int64, events links.ControlEvents) (*links.ControlSender, error) {
	s := links.NewControlSender(nil, links.ControlSenderOptions{QueueBytes: queueBytes, ControlEvents: events})
	a := qd.Attach(amqp.RoleSender, "", target)
	a.Source = nil
	_, err := core.Attach(s, a)
	return s, err
}

// requestEvents are those of a link for requests that get replies, or for the replies.
func (u *Uplink) requestEvents() links.ControlEvents {
	return links.ControlEvents{
		Answered: func(*frames.Attach) { u.asks() },
		Ended: func(transport.CloseCause) {
			u.managesNoMore()
			if !u.peer.Sluice {
				u.asksNoMore()
			}
		},
	}
}

// asks counts the links for requests and replies that are there. With the last of them requests begin.
func (u *Uplink) asks() {
	u.asking++
	needed := 3
	if u.peer.Sluice { // questions get no replies
		needed = 2
	}
	if u.asking < needed || u.closed {
		return
	}
	a := &u.Shared.asking
	a.mu.Lock()
	defer a.mu.Unlock()
	a.manager = u
	if !u.peer.Sluice {
		a.up = u
	}
	a.tellAll()
}

// tellAll calls tell for each route of this router. It is called under mu.
func (a *asking) tellAll() {
	for name := range a.own {
		a.tell(name, true)
	}
}

// managesNoMore ends the requests to management, if this uplink has them.
func (u *Uplink) managesNoMore() {
	a := &u.Shared.asking
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.manager == u {
		a.manager = nil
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
