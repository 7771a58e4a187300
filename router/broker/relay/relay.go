package relay

import (
	"cmp"
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/base/lock"
	"sluice/router/broker/pool"
	"sluice/router/broker/tether"
	"sluice/router/forward"
	"sluice/router/forward/leftover"
	"sluice/router/forward/traffic"
)

// CondLost says that the connection to the other end of a routed link was lost.
const CondLost amqp.Condition = "qd:routed-link-lost"

// A Request is a link that a peer wants to attach, and that a link route takes on.
type Request struct {
	Endpoint *transport.Endpoint
	Attach   *frames.Attach // that of the peer
	// FromRouter says that the peer is a router, which attaches the link for a client.
	FromRouter bool
	// Answer answers the peer: with a link and a reply, or with an error.
	Answer func(transport.Link, *frames.Attach, *amqp.Error)
	// To is the connection on which the link goes on, and Forward what is attached there.
	To      *transport.Conn
	Forward frames.Attach
	// Transactions are those of the peer's connection.
	Transactions *Transactions
	// Pool, if not nil, may choose another connection to the same broker instead of To.
	Pool *pool.Pool
	// Client is where the link comes from.
	Client *tether.Client
	// Alias is the name of the link there if that in Forward is taken.
	Alias string
	// Conflict says what the link does then. All but Rename need Claims.
	Conflict Conflict
	Claims   *Claims
	// Durable says that the source is to be kept when the peer's session ends, although its expiry policy does not say so.
	Durable bool
	// Lookup, if not nil, runs before the link is attached.
	Lookup *Lookup
	// LookupOnly says that the client may find and delete a subscription, but not receive from it.
	LookupOnly bool
	// Guard, if not nil, checks the messages that the peer sends.
	Guard Guard
	// Leftovers answers for the messages that outlast the peer's link.
	Leftovers leftover.Account
	// Shared is the session there that the link is attached to; nil for one of its own.
	Shared *Shared
	// Reverse, if not nil, changes the answer of the next hop back where Forward was changed.
	Reverse func(*frames.Attach)
	Budgets links.Budgets
	Info    Info
	// Past gets what the links have counted when they have gone.
	Past *forward.Stats
	// Closed, if not nil, gets the same by address.
	Closed *traffic.Closed
}

// Info is what management shows of both links of a relay.
type Info struct {
	Address string // by which the route was found
	Route   string // its pattern
	// Subscriber says that the peer receives from a JMS topic, with a subscription that is neither durable nor shared.
	Subscriber bool
}

// A Relay is a link of a peer that goes on at another connection.
type Relay struct {
	request   Request
	key       string // of the address, for management
	in        Receiver
	out       Sender
	near, far *end

	coordinator *coordinator // nil unless the link leads to one

	// reply is the answer of the far end's peer. It is written before the near end hears
	// of it, and not later.
	reply     *frames.Attach
	dedicated bool        // the client has its own connection to the broker; written like reply
	lease     *pool.Lease // nil without a pool

	bytes     buffers.Budget // queued and not written
	held      atomic.Bool    // the receiver waits for the low mark
	available atomic.Uint32  // messages that the sender's peer has besides

	leftovers leftovers

	mu    lock.Mutex[Relay]
	queue []frame // guarded by mu
	stuck bool    // the queue cannot be written now, and is compact; guarded by mu, and written by the Sender
}

// Begin has the link attached at the next hop. It is called under the lock of the peer's
// connection, and answers the peer later.
func Begin(q Request) *Relay {
	r := &Relay{request: q}
	r.key = address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: address.Trim(q.Info.Address)}.Key()
	r.bytes.High, r.bytes.Low = q.Budgets.OutgoingHigh, q.Budgets.OutgoingLow
	r.in.end = end{relay: r, link: &r.in, post: &r.in}
	r.out.end = end{relay: r, link: &r.out, post: &r.out}
	first := uint32(amqp.FirstSerial)
	r.in.allowed, r.in.arrived, r.out.begun, r.out.passed = first, first, first, first
	r.near, r.far = &r.in.end, &r.out.end
	if q.Attach.Role == amqp.RoleReceiver {
		r.near, r.far = r.far, r.near
	}
	r.in.other, r.out.other = &r.out.end, &r.in.end
	r.near.conn, r.near.ep = q.Endpoint.Conn(), q.Endpoint
	if r.near == &r.in.end {
		r.in.begin(q.Attach)
		r.in.size.Eager = q.Budgets.InitialCredit != 0
		r.out.credit.Begin(q.Attach.InitialDeliveryCount)
		if q.Attach.Target.Coordinator != nil {
			r.coordinator = &coordinator{relay: r, open: make(map[*txn]struct{})}
		} else {
			r.leftovers.account = leftover.NewRouted(q.Leftovers, r.key, r.near.conn.Holder().Pool())
		}
	}
	q.Endpoint.Withdrawn(func(why transport.CloseCause) {
		r.near.cause = why
		r.near.leave(!r.near.outlives())
	})
	r.place()
	return r
}

// settleMode is the snd-settle-mode of the link, as its sender has stated it.
func (r *Relay) settleMode() amqp.SenderSettleMode {
	if r.out.Far() {
		return r.request.Forward.SenderSettleMode
	}
	return r.reply.SenderSettleMode
}

// outlives tells whether the terminus at the next hop is there for longer than the connection
// of the peer.
func (e *end) outlives() bool {
	a := &e.relay.request.Forward
	if e.state != waiting {
		a = e.relay.reply
	}
	if e.relay.out.Far() {
		return a.Target.Target.Outlives()
	}
	if a.Source == nil || a.Source.Outlives() { // without a source, the link names a durable subscription
		return true
	}
	// Durable applies only to the detach that travels towards the broker. When the far end goes, the client needs a closing
	// detach, because Python Proton ignores any other.
	return !e.Far() && e.relay.request.Durable && a.Source.Durable != 0
}

// An end is one of the two links of a relay, as far as both are alike. It is guarded by the
// lock of its connection.
type end struct {
	relay *Relay
	other *end
	link  transport.Link        // the Receiver or Sender that the end is in
	post  transport.PostHandler // likewise
	conn  *transport.Conn
	ep    *transport.Endpoint // of the near end from the beginning, though it is not bound
	state state
	cause transport.CloseCause // why the link ends, if the peer or the connection has ended it

	claim     *claim // on the name of a durable link at the next hop; see claims.go
	detaching bool   // the end has ended, and a detach is still unanswered; see detach.go

	properties []byte // for flows to the peer; see properties.go

	// closed and err are what the other end hears when this one has ended. They are written
	// before that, and not later.
	closed bool
	err    *amqp.Error
}

// News for an end from the other one.
const (
	postAttach    uint8 = iota // to the far end: attach the link
	postPlaced                 // to the near end, from the pool: the lease has its result
	postAnswered               // to the near end: the far one has been attached
	postEnded                  // the other end has ended
	postFrames                 // to the Sender: there is something in the queue
	postRoom                   // to the Receiver: the queue is below its low mark
	postCredit                 // to the Receiver: the receiver wants so many messages
	postDrained                // to the Sender: the sender has no more
	postFinished               // to the Sender of a coordinator: all requests are answered, and no more follow
	postOverdue                // a transaction with messages on the link waits no longer
	postLost                   // to the near end of a Feed: the far one is about to end without its broker
	postNameInUse              // to the far end: the link that has its name stays
)

// tell has the other end hear of something.
func (e *end) tell(kind uint8) {
	e.conn.Tell(e.other.conn, transport.Post{To: e.other.post, Kind: kind})
}

// heard handles the news that concern both kinds of ends.
func (e *end) heard(kind uint8) {
	switch kind {
	case postAttach:
		e.conn.InTurn(e.other.conn, e.attach)
	case postNameInUse:
		e.nameInUse()
	case postPlaced:
		e.relay.placed()
	case postAnswered:
		if e.state == waiting {
			reply := *e.relay.reply // of which some fields are of this connection
			e.state = joined
			if most := e.relay.request.Budgets.MaxMessageSize; most != 0 && e.relay.out.Far() && (reply.MaxMessageSize == 0 || most < reply.MaxMessageSize) {
				reply.MaxMessageSize = most
			}
			tether.MarkAnswer(e.conn, &reply, e.relay.dedicated)
			e.relay.request.Answer(e.link, &reply, nil)
		}
	}
}

// attach attaches the link at the next hop, if it is still wanted.
func (e *end) attach() {
	if e.state != ended && e.claimName() {
		e.open()
	}
}

// open is attach for an end that has no need to wait for its name.
func (e *end) open() {
	if e.state == ended {
		return
	}
	q := &e.relay.request
	if q.Lookup != nil {
		e.lookUp()
		return
	}
	if l := e.lookupWithName(); l != nil {
		l.waiting = append(l.waiting, e)
		return
	}
	q.Forward.Name = e.freeName()
	tether.MarkRequest(e.conn, &q.Forward, q.Client)
	s, err := q.Shared.begin(e)
	if err == nil {
		_, err = s.Attach(e.link, q.attachFrame())
		if err != nil {
			q.Shared.leave(e, s)
		}
	}
	if err != nil {
		e.fail(e.relay.lease.Explain(errorOf(err)))
	}
}

// attachFrame returns the attach for the next hop, once the link has its name. It leaves the source in q.Forward unchanged,
// because the near end reads it under another lock.
func (q *Request) attachFrame() *frames.Attach {
	if q.Conflict != Volatile || q.Forward.Name != q.Alias {
		return &q.Forward
	}
	a := q.Forward
	a.Source = new(*a.Source)
	a.Source.Durable = 0
	return &a
}

// fail ends a far end that has not been attached.
func (e *end) fail(err *amqp.Error) {
	if e.cause.Err = err; !e.conn.Opened() {
		e.cause.Err = errLost()
	}
	e.leave(true)
}

// freeName returns the name that the link gets at the next hop. Both links of a pair get the same.
func (e *end) freeName() string {
	q := &e.relay.request
	name, role := q.Forward.Name, q.Forward.Role
	if other := q.Shared.other(e); other != nil {
		return other.relay.request.Forward.Name
	}
	taken, exclusive := e.conn.Named(name, role), q.Conflict == Replace || q.Conflict == Refuse
	if old, is := taken.(namesake); is && exclusive && old.tenant() == e.tenant() {
		old.giveWay()
		return name
	}
	if taken != nil || q.Shared != nil && e.conn.Named(name, !role) != nil || !exclusive && e.relay.lease.NameTaken() {
		return q.Alias
	}
	if !exclusive && e.conn.Detaching(name, role) {
		return q.Alias
	}
	return name
}

func errorOf(err error) *amqp.Error {
	switch err := err.(type) {
	case *transport.LinkError:
		return err.Wire
	case *transport.SessionError:
		return err.Wire
	}
	return amqp.Errorf(amqp.CondInternalError, "%v", err)
}

// Bind implements transport.Link.
func (e *end) Bind(ep *transport.Endpoint) { e.ep = ep }

// Endpoint is the session's part of the link.
func (e *end) Endpoint() *transport.Endpoint { return e.ep }

// Session is the session that the link is attached to.
func (e *end) Session() *transport.Session { return e.ep.Session() }

// Conn is the connection that the link is on.
func (e *end) Conn() *transport.Conn { return e.conn }

// Info is what management shows of the link.
func (e *end) Info() Info { return e.relay.request.Info }

// Wanted is what the client has asked for.
func (e *end) Wanted() *frames.Attach { return e.relay.request.Attach }

// Far tells whether this router has attached the link.
func (e *end) Far() bool { return e == e.relay.far }

// Other is the other link of the relay.
func (e *end) Other() transport.Link { return e.other.link }

// joins notes that the peer has answered, if this is the far end.
func (e *end) joins(a *frames.Attach) {
	e.state = joined
	if reverse := e.relay.request.Reverse; reverse != nil {
		reverse(a)
	}
	e.relay.reply = a
	e.relay.dedicated = e.relay.dedicated || tether.Dedicated(e.conn, a)
	e.tell(postAnswered)
}

// Refused implements transport.Initiated. Gone follows.
func (e *end) Refused(why transport.CloseCause) {
	e.cause = why
	if explained := e.relay.lease.Explain(why.Err); !why.Remote { // the broker's own errors pass unchanged
		e.cause.Err = explained
	}
}

// Detached implements transport.Detached. Gone follows.
func (e *end) Detached(why transport.CloseCause) { e.cause = why }

// gone notes that the link is no longer there.
func (e *end) gone(closed bool) {
	if e.state == ended {
		return
	}
	switch {
	case !e.conn.Opened():
		// A broker hears of no error: clients come and go, and some brokers close the connection
		// because of it, with the links of all others.
		closed, e.cause.Err = !e.outlives(), nil
		if e.Far() {
			e.cause.Err = errLost()
		}
	case e.Far() && hasCondition(e.cause.Err, amqp.CondConnectionForced): // the broker is shutting down
		closed, e.cause.Err = !e.outlives(), errLost()
	case e.ep.Session().Ended():
		closed = !e.outlives() || e.cause.Err != nil && e.Far()
	case !e.cause.Remote && hasCondition(e.cause.Err, amqp.CondStolen): // the new link resumes the terminus
		// giveWay does not close the link at the next hop, but the client of a Durable link needs a closing detach.
		closed = (closed || e.relay.request.Durable) && !e.outlives()
	}
	e.leave(closed)
}

func hasCondition(err *amqp.Error, c amqp.Condition) bool { return err != nil && err.Condition == c }

func errLost() *amqp.Error {
	return amqp.Errorf(CondLost, "Connectivity to the peer container was lost: the broker or router to which this link leads has disconnected")
}

// leave ends this end, and has the other one hear of it.
func (e *end) leave(closed bool) {
	if e.state == ended {
		return
	}
	e.state = ended
	e.closed, e.err = closed, e.cause.Err
	if hasCondition(e.err, CondLost) && !e.Far() { // another router has said so
		e.err = nil
	}
	if e.other.conn == nil { // the far end has not been placed
		e.relay.lease.Release()
		return
	}
	e.freeSession()
	e.tell(postEnded)
}

// freeSession ends the session at the next hop, unless others share it.
func (e *end) freeSession() {
	if !e.Far() || e.detaching {
		return
	}
	if e.ep != nil {
		e.relay.request.Shared.leave(e, e.ep.Session())
	}
	e.relay.lease.Release()
	e.releaseName()
}

// follow ends this end because the other one has ended.
func (e *end) follow() {
	if e.state == ended {
		e.answerDetach()
		return
	}
	if e.disconnects() {
		return
	}
	was := e.state
	e.state = ended
	if was == waiting && !e.Far() {
		e.relay.answerEnded()
		return
	}
	e.detach(e.other.closed, e.other.err)
}

// answerEnded calls Request.Answer with the reason why the far end has ended.
func (r *Relay) answerEnded() {
	r.request.Answer(nil, nil, cmp.Or(r.far.err, amqp.Errorf(amqp.CondDetachForced, "the next router or broker detached the link, and gave no reason")))
}

// A frame is a transfer frame on its way from the Receiver to the Sender. What the transfer
// borrows is in the memory that payload refers to, until compact.
type frame struct {
	frames.Transfer
	first   bool // of its delivery
	compact bool
	d       *delivery // nil if it is settled
	posting *posting  // nil unless the client sends it in a transaction
	request *request  // nil unless it is for a coordinator
	payload buffers.Slice
}

// frameBytes is what a frame counts besides its payload: frames take memory even if they are
// empty.
const frameBytes = 128

// PayloadLen is for transport.Backlog.
func (f frame) PayloadLen() int { return f.payload.Len() }

// size is what the frame counts in the queue.
func (f *frame) size() int64 { return int64(f.payload.Len()) + frameBytes }

// compacted copies the frame out of the memory that it was read into, because it will
// wait there.
func (f *frame) compacted() {
	if f.compact {
		return
	}
	f.compact = true
	f.DeliveryTag = append([]byte(nil), f.DeliveryTag...)
	f.State = f.State.Clone()
	f.payload = f.payload.Compact()
}

func compact(frames []frame) {
	for i := range frames {
		frames[i].compacted()
	}
}

// last tells whether the delivery ends with the frame.
func (f *frame) last() bool { return !f.More || f.Aborted }
