package relay

import (
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// RabbitMQ 3.10.8 and 3.11.0 cannot drain a classic queue. Whoever asks for it ends the session
// there, as soon as the queue is empty. If another frame of the session has come before that, the
// connection stands still for three seconds and is closed, with the links of all clients.
//
// So this router finds out by itself whether there is more. It takes credit back, which the queue
// hears behind all that it has sent, and asks once more, which the session answers behind all that
// the queue had sent. Each flow of a link is answered with one.

// Meet notes what is special about a broker, as it says in its open.
func Meet(c *transport.Conn, broker *frames.Open) {
	q := transport.QuirksOf(broker)
	c.IgnoresAbort, c.BreaksOnDrain = q.IgnoresAbort, q.BreaksOnDrain
	c.MayOverrun = true
}

// A drainStep is how far a drain is that the peer is not asked for.
type drainStep uint8

const (
	toGrant  drainStep = iota // the peer gets the credit that the receiver has
	granted                   // it has that
	recalled                  // and has been told that it has none: the queue has heard of it
	proved                    // and once more: all has come that the queue had sent before
)

// emptying is what a Receiver knows of such a drain.
type emptying struct {
	step    drainStep
	due     bool   // a flow will be sent
	owed    int    // flows that the peer has not answered
	window  uint32 // the first transfer for which the session had no room when the last of them was sent
	shut    bool   // that one may wait at the peer
	tried   bool   // the peer has had all the credit since the drain began
	arrived uint32 // deliveries that had come then
}

// askFlow has a flow of the link sent.
func (r *Receiver) askFlow() {
	r.due = true
	r.ep.WantFlow()
}

// asked notes a flow that is sent.
func (e *emptying) asked(f *frames.Flow) {
	e.due = false
	e.owed++
	e.window = uint32(f.NextIncomingID) + f.IncomingWindow
}

// answered notes a flow of the peer.
func (e *emptying) answered(f *frames.Flow) {
	e.owed = max(e.owed-1, 0)
	e.shut = int32(uint32(f.NextOutgoingID)-e.window) >= 0
}

// empty takes such a drain on by as many steps as it can.
func (r *Receiver) empty() {
	for !r.due && r.owed == 0 {
		wanted := int64(int32(r.allowed - r.arrived))
		switch r.step {
		case toGrant:
			n := min(wanted, r.room())
			if n <= 0 || r.backlog.Len() > 0 || r.Conn().Holder().Wait() {
				return // the receiver hears that its credit is used up, or there will be room
			}
			r.step, r.emptying.arrived = granted, r.arrived
			if left := r.credit.Left(); n > left {
				r.tried = true
				r.credit.Raise(n - left)
				r.askFlow()
			}
		case granted:
			r.step = recalled
			r.credit.Reduce(0)
			r.askFlow()
		case recalled:
			r.step = proved
			r.askFlow()
		case proved:
			if r.shut { // what waits there comes when there is room here
				if r.backlog.Len() == 0 {
					r.askFlow()
				}
				return
			}
			r.step = toGrant
			came := r.arrived != r.emptying.arrived
			if r.Available() == 0 || r.tried && !came { // it has no more, or none for this link
				r.endDrain()
				return
			}
		}
	}
}
