package relay

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward"
)

// A delivery is one that has not been settled. It stands in the tables of two sessions: as
// a received one in that on which it has come, and as a sent one in that on which it goes on.
type delivery struct {
	relay *Relay
	in    amqp.DeliveryNumber // its id where it has come
	count uint32              // its delivery-count, if it comes from a broker

	posting *posting // as in its frames
	request *request
	logged  *links.LogEntry // nil unless the message log is on

	// Guarded by the lock of the Receiver's connection.
	arrived int64
	done    bool       // settled there
	fate    links.Fate // FatePresettled while it has no outcome

	// Guarded by the lock of the Sender's connection.
	sentAt    int64
	out       amqp.DeliveryNumber // its id where it goes
	begun     bool                // it has one
	early     *transport.Post     // what its sender has said before it had one; nil for nothing
	retiredIn *txn                // in which the client has given its outcome; nil for none
	answered  bool                // its receiver has given an outcome
	over      bool                // settled there
}

// settledEarly tells whether the sender has settled the delivery before it went on.
func (d *delivery) settledEarly() bool { return d != nil && d.early != nil && d.early.Settled }

// received is a delivery where it has come. It implements transport.Unsettled.
type received delivery

var _ links.RoutedDelivery = (*received)(nil)

// Link implements transport.Unsettled.
func (d *received) Link() transport.Link { return &d.relay.in }

// Disposed implements transport.Unsettled: the sender's peer says something, which the
// receiver hears.
func (d *received) Disposed(p *transport.Disposition) bool {
	r := &d.relay.in
	state := p.State
	if r.changesTransaction(d.posting, state) {
		state = messaging.DeliveryState{}
	} else if d.posting != nil {
		state = d.posting.txn.toBroker(state)
	}
	if d.request == nil { // the router needs the answer to that, even if the client does not
		r.conn.Tell(r.other.conn, transport.Post{To: (*sent)(d), Settled: p.Settled, State: state.Clone()})
	}
	if p.Settled {
		r.settled((*delivery)(d))
	}
	return p.Settled
}

// Resolved implements transport.Unsettled: the receiver has said something.
func (d *received) Resolved(p *transport.Disposition) bool {
	r := &d.relay.in
	r.Session().Dispose(amqp.RoleReceiver, d.in, 1, p.Settled, p.State)
	d.noteFate(p.State)
	if p.Settled {
		r.settled((*delivery)(d))
		r.Counters.Outcome(1, p.State.Kind)
		r.ep.CountSettled(1)
		r.Counters.Settled(1, d.arrived, r.conn.Now)
	}
	return p.Settled
}

// Lost implements transport.Unsettled.
func (d *received) Lost(amqp.DeliveryNumber, int) { d.relay.in.settled((*delivery)(d)) }

// sent is a delivery where it goes. It implements transport.Unsettled.
type sent delivery

var _ links.RoutedDelivery = (*sent)(nil)

// Link implements transport.Unsettled.
func (d *sent) Link() transport.Link { return &d.relay.out }

// Disposed implements transport.Unsettled: the receiver says something, which the sender's
// peer hears.
func (d *sent) Disposed(p *transport.Disposition) bool {
	s := &d.relay.out
	if d.request != nil {
		return d.request.answered((*delivery)(d), p)
	}
	if p.State.IsTerminal() {
		d.noteOutcome(&p.State)
	}
	state := p.State
	if d.posting != nil {
		s.judge(d.posting, p)
		state = d.posting.txn.toClient(state)
	}
	if p.State.Kind == messaging.StateTransactional && !s.Far() {
		d.noteRollbacks()
		s.passRetirement((*delivery)(d), p)
	} else {
		s.conn.Settle(d.relay.in.Session(), d.in, 1, p.Settled, state.Clone())
	}
	if p.Settled {
		s.Counters.Outcome(1, p.State.Kind)
		s.ep.CountSettled(1)
		s.settled((*delivery)(d))
	}
	return p.Settled
}

// Resolved implements transport.Unsettled. It is for deliveries that have come.
func (d *sent) Resolved(*transport.Disposition) bool { return false }

// Lost implements transport.Unsettled.
func (d *sent) Lost(amqp.DeliveryNumber, int) {
	if s := &d.relay.out; s.cause.Lost || s.cause.Err != nil && s.cause.Remote {
		d.noteOutcome(nil)
	}
	d.relay.out.settled((*delivery)(d))
}

// HandlePost implements transport.PostHandler: the sender has said something.
func (d *sent) HandlePost(p *transport.Post) {
	s := &d.relay.out
	switch {
	case s.state == ended || s.ep == nil:
	case !d.begun:
		said := *p
		d.early = &said
	default:
		if d.retiredIn != nil {
			p.State = d.retiredIn.toClient(p.State)
		}
		s.Session().Dispose(amqp.RoleSender, d.out, 1, p.Settled, p.State)
		if p.Settled {
			s.Session().Settled(d.out)
			s.settled((*delivery)(d))
		}
	}
}

// countLost counts n settled messages that do not reach the receiver. Nothing else here increments a drop counter.
func (r *Relay) countLost(n int) {
	r.request.Past.CountDropped(forward.DropFailed, n)
	if l := links.LedgerOf(r.near.conn); l != nil && n > 0 {
		l.AddDropped(r.request.Info.Address, n)
	}
}
