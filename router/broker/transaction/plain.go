package transaction

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward/leftover"
)

// Limits bound what the transactions of one connection hold. Zero means the default.
type Limits struct {
	// Timeout is how long a transaction may hold something before its discharge, and how long its commit may make no progress.
	Timeout time.Duration
	// Bytes is the maximum memory for the messages and outcomes that all transactions of the connection hold together.
	Bytes int64
}

const (
	defaultTimeout = time.Minute
	defaultBytes   = 64 << 20

	// Approximate bytes that are needed to keep track of a message, a frame, an outcome and an outbox.
	messageCost = 128
	frameCost   = 32
	outcomeCost = 96
	outboxCost  = 4 << 10

	// maxEnvelope is the maximum number of bytes of a message that are searched for its properties, as in package links.
	maxEnvelope = 64 << 10
)

// Addresses gives Plain access to the addresses to which the plain links of a connection lead.
type Addresses interface {
	// CheckSize returns nil if a message may have this size, and otherwise the error that ends its link or connection.
	CheckSize(bytes int64) error
	// CheckSend returns why a message cannot be sent in a transaction, as far as that can be known before it is forwarded.
	// Otherwise it reports whether the message is for a reply address.
	CheckSend(link links.Info, m Envelope, local bool) (reply bool, refusal *amqp.Error)
	// Follow starts tracking the receivers of a message that has passed CheckSend. It returns nil if the commit can begin
	// without a receiver. Changed is the notification that Receivers.Present promises, and may be called under any locks.
	Follow(link links.Info, m Envelope, local bool, changed func()) Receivers
	// CheckReceive returns why messages of the link cannot be held for a transaction: they come from a broker.
	CheckReceive(link links.Info, local bool) *amqp.Error
	// Open returns a new incoming link to the target of the client's link, which may have ended. The caller must bind it.
	Open(link links.Info) (*links.Receiver, *amqp.Error)
	// Lost counts and logs messages that are dropped after their commit.
	Lost(to string, n int, cause Loss, why string)
	// Leftovers returns the account that is charged for messages that outlast the connection.
	Leftovers() leftover.Account
}

// An Envelope holds the fields of a message that Addresses needs. Its slices are borrowed from the message.
type Envelope struct {
	To, UserID  []byte
	Annotations []byte // the section of message annotations

	expires bool // it has a ttl or an absolute-expiry-time
}

// Plain takes the transactional work on the plain links of one connection: those that are not routed to a broker. It
// implements links.Transactions.
type Plain struct {
	table     *Table
	addresses Addresses
	limits    Limits

	closed   bool                         // the connection has ended
	bytes    int64                        // memory that all holdings have charged to the connection
	arriving map[*links.Receiver]*arrival // messages between their first and last frame
	sending  map[*holding]struct{}        // committed, with messages that have no outcome yet
}

// An arrival is a message whose frames are arriving.
type arrival struct {
	id      ID
	done    func()   // the result of Begun; called after the last frame
	holding *holding // nil if the message is refused
	message *message
	settled bool
}

// NewPlain returns the Plain of a connection with these transactions.
func NewPlain(t *Table, a Addresses, l Limits) *Plain {
	l.Timeout, l.Bytes = cmp.Or(l.Timeout, defaultTimeout), cmp.Or(l.Bytes, defaultBytes)
	return &Plain{table: t, addresses: a, limits: l}
}

// Usage returns the number of open transactions of the connection, and the bytes that the router holds for them.
func (p *Plain) Usage() (open int, bytes int64) { return len(p.table.open), p.bytes }

// Timeout returns Limits.Timeout, or its default.
func (p *Plain) Timeout() time.Duration { return p.limits.Timeout }

// Close records that the connection has ended, and rolls back the transactions whose commit has not begun. Committed
// messages are still delivered.
func (p *Plain) Close() {
	p.closed = true
	for _, x := range p.table.open {
		if x.state != deciding { // else the broker's answer still comes
			x.Rollback()
		}
	}
	for h := range p.sending {
		h.outlastClient()
	}
}

const clientGone = "the client has disconnected"

// minLimit is the number of bytes that the transactions of a connection may hold even when memory is short.
const minLimit = 8 << 10

// limit returns the maximum number of bytes that the connection's transactions may hold now. Held bytes do not use up the
// connection's memory quota, because only the discharge frees them, and the discharge must get through. So this limit has to
// bound them instead, normally at a quarter of that quota. Once only the router's spare memory is left (buffers.Pool.Short,
// about the last quarter of the memory limit), it allows only small transactions, because the rest is needed to forward the
// held messages.
func (p *Plain) limit(conn *transport.Conn) int64 {
	memory := conn.Holder().Pool()
	switch {
	case memory.Limit() == 0:
		return p.limits.Bytes
	case memory.Short():
		return min(p.limits.Bytes, max(min(conn.Holder().Promise(), memory.Free()/4)/4, minLimit))
	}
	return min(p.limits.Bytes, memory.Share()/4)
}

// Transfer implements links.Transactions.
func (p *Plain) Transfer(r *links.Receiver, t *frames.Transfer, payload []byte) error {
	a := p.arriving[r]
	if a == nil {
		a = p.begin(r, t)
	}
	delete(p.arriving, r)
	x := p.table.Find(a.id)
	if t.Aborted {
		x.Fail(fmt.Sprintf("a message for %s was aborted", describe(r.Info())))
		return nil
	}
	a.settled = a.settled || t.Settled
	a.message.size += int64(len(payload))
	if err := p.addresses.CheckSize(a.message.size); err != nil {
		x.Fail(fmt.Sprintf("a message for %s is larger than the max-message-size", describe(r.Info())))
		return err
	}
	a.message.noteForLog(r, payload)
	if a.holding.reserve(a.message, int64(len(payload))+frameCost) {
		a.message.frames = append(a.message.frames, bytes.Clone(payload))
	}
	if t.More {
		if p.arriving == nil {
			p.arriving = make(map[*links.Receiver]*arrival)
		}
		p.arriving[r] = a
		return nil
	}
	state := p.arrived(x, r, a)
	if !a.settled {
		r.Session().Dispose(amqp.RoleReceiver, t.DeliveryID, 1, true, state)
	}
	return nil
}

// Hold does the work of Transfer for a complete message that has arrived earlier. It takes ownership of message, and returns
// the delivery state for the sender.
func (p *Plain) Hold(r *links.Receiver, state messaging.DeliveryState, message []byte) messaging.DeliveryState {
	a := p.begin(r, &frames.Transfer{State: state})
	a.message.size = int64(len(message))
	a.message.noteForLog(r, message)
	if a.holding.reserve(a.message, a.message.size+frameCost) {
		a.message.frames = [][]byte{message}
	}
	return p.arrived(p.table.Find(a.id), r, a)
}

func (p *Plain) begin(r *links.Receiver, t *frames.Transfer) *arrival {
	a := &arrival{message: &message{format: t.MessageFormat}, done: p.Begun(t.State)}
	if x := p.table.Of(t.State); x != nil {
		a.id = x.id
		if x.Active() {
			a.holding = p.hold(x, r.Conn())
			a.holding.reserve(a.message, messageCost)
		}
	}
	return a
}

// arrived puts a complete message into its outbox, or refuses it, and returns the delivery state for the sender.
func (p *Plain) arrived(x *Transaction, r *links.Receiver, a *arrival) messaging.DeliveryState {
	a.done()
	if x.Active() && a.holding.open() {
		envelope, refusal := a.message.envelope()
		if refusal == nil {
			a.message.expires = envelope.expires
			a.message.reply, refusal = p.addresses.CheckSend(r.Info(), envelope, x.id.Local())
		}
		if refusal != nil {
			x.Fail(fmt.Sprintf("a message for %s was refused: %s", describe(r.Info()), refusal.Description))
			a.message.writeLog(links.FateRejected.Result(), refusal.Error())
			return State(x.id, messaging.Rejected(refusal))
		}
		a.holding.send(r.Info(), a.message)
		if !a.message.reply {
			a.message.receivers = a.holding.require(r.Info(), envelope)
		}
	}
	if !x.Active() {
		a.message.writeLog(links.ResultRolledBack, "its transaction had failed or ended")
	}
	switch {
	case x.Active():
		return State(x.id, messaging.Accepted)
	case x != nil && x.state == failed:
		return State(x.id, messaging.Rejected(RolledBack(x.reason)))
	}
	return messaging.Rejected(errUnknown())
}

// envelope reads the sections in front of the body. It refuses a message whose beginning every link would reject.
func (m *message) envelope() (e Envelope, refusal *amqp.Error) {
	if m.format != 0 || len(m.frames) == 0 {
		return e, nil
	}
	b := m.frames[0]
	env, err := messaging.Scan(b, messaging.SectionProperties)
	if len(m.frames) > 1 && (err != nil || env.Properties.Len() == 0) {
		b = nil
		for i := 0; i < len(m.frames) && len(b) < maxEnvelope; i++ {
			b = append(b, m.frames[i]...)
		}
		env, err = messaging.Scan(b, messaging.SectionProperties)
	}
	if err != nil {
		if _, err := messaging.Scan(b, messaging.SectionMessageAnnotations); errors.As(err, &refusal) {
			return e, refusal
		}
	} else if env.Properties.Len() > 0 {
		e.To, _, _ = messaging.PropertiesTo(env.Properties.Of(b))
		e.UserID, _ = messaging.PropertiesUserID(env.Properties.Of(b))
		expiry, _ := messaging.ScanExpiry(env.Properties.Of(b))
		e.expires = expiry.At != 0
	}
	e.Annotations = env.MessageAnnotations.Of(b)
	if err == nil && env.Header.Len() > 0 {
		d := encoding.NewDecoder(env.Header.Of(b))
		header, _ := messaging.DecodeHeader(&d)
		e.expires = e.expires || header.TTL > 0
	}
	return e, nil
}

// Begun implements links.Transactions. A commit fails until done is called.
func (p *Plain) Begun(state messaging.DeliveryState) (done func()) {
	x := p.table.Of(state)
	if x == nil {
		return func() {}
	}
	x.incomplete++
	return func() { x.incomplete-- }
}

// Interrupted implements links.Transactions.
func (p *Plain) Interrupted(r *links.Receiver) {
	if a := p.arriving[r]; a != nil {
		delete(p.arriving, r)
		p.table.Find(a.id).Fail(fmt.Sprintf("the link to %s ended in the middle of a message", describe(r.Info())))
	}
}

// Fail implements links.Transactions.
func (p *Plain) Fail(state messaging.DeliveryState, reason string) { p.table.Of(state).Fail(reason) }

// Retire implements links.Transactions.
func (p *Plain) Retire(s *links.Sender, d *transport.Disposition, c links.HeldCopy) bool {
	id, outcome, err := parseState(d.State)
	if !outcome.IsTerminal() || outcome.Kind == messaging.StateDeclared {
		if !d.Settled {
			return false
		}
		outcome = messaging.DeliveryState{} // the default outcome of the link
	}
	x := p.table.open[ID(id)]
	if err != nil || x == nil || x.state > failed {
		c.Settle(deliveryFailed)
		return true
	}
	if refusal := p.addresses.CheckReceive(s.Info(), x.id.Local()); refusal != nil && x.retireAtBroker(s.Info(), c, outcome, refusal) {
		return true
	}
	// A transaction that has failed holds outcomes too. The client would otherwise get the same message again and again, before
	// it learns of the failure.
	p.hold(x, s.Conn()).retire(s, c, outcome)
	return true
}

// Package links looks for these methods.
var _ interface {
	HoldsJob(*links.Sender, int64) bool
	RecallJobs(*links.Sender)
} = (*Plain)(nil)

// HoldsJob reports whether a transaction that the client has not discharged holds a job from s that it took no later than
// limit, a clock.Now value. It serves links.Sender.UncommittedSince. If the transaction's timeout is longer than the
// queue's, the job counts as younger by the difference. A transaction that has timed out still counts.
func (p *Plain) HoldsJob(s *links.Sender, limit int64) bool {
	for _, x := range p.table.open {
		if job, has := x.holding.firstJob(s); has && job.since+int64(x.holding.timeout-job.timeout) <= limit {
			return true
		}
	}
	return false
}

// Uncommitted visits the received messages that wait for the client to discharge their transaction. The argument idleSince
// is when the transaction took its latest message from the same link, so a client that is working through a batch stays young.
func (p *Plain) Uncommitted(visit func(held links.HeldCopy, idleSince int64)) {
	for _, x := range p.table.open {
		if x.holding == nil {
			continue
		}
		for _, o := range x.holding.outcomes {
			if job, has := x.holding.firstJob(o.copy.Link()); has {
				visit(o.copy, job.latest)
			}
		}
	}
}

// RecallJobs fails the transactions that hold jobs from s, unless the client has discharged them. It serves
// links.Sender.Recall and links.Sender.RecallJobs.
func (p *Plain) RecallJobs(s *links.Sender) {
	for _, x := range p.table.open {
		if _, has := x.holding.firstJob(s); has {
			x.holding.fail("the router has taken its jobs back, because it is shutting down or because the receiver exceeded " +
				"unsettledTimeoutSeconds and a standby has taken over")
		}
	}
}

var deliveryFailed = messaging.Modified(true, false, nil)

// describe names the address of a link in an explanation.
func describe(link links.Info) string {
	if link.Address == "" {
		return "an anonymous target"
	}
	return fmt.Sprintf("%.256q", link.Address)
}
