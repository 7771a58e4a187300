package links

import (
	"slices"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// A Dispatch is what is special about a router of Qpid Dispatch at the other end of a
// connection. It is guarded by the connection's lock.
//
// Such a router forgets the settlement of a message of which it has not sent all. So it gets
// the outcome at once, and the settlement behind the end of the message.
//
// It binds messages to links before there is credit, and never takes them back. So its links
// keep their credit when the last receiver has gone: what it still has for them comes here and
// is released. It is told (links.Side) when there is nobody, and then binds no more.
//
// And it sends all large messages in one session, in turns. Several of them may be for one
// receiver, which gets one after the other (§2.6.14). While it gets the first, the others fill
// the window of the session, and the rest of the first does not fit in. Therefore its connection
// has a larger overflow. When that is full, a message that waits is released (Receiver.makeWay).
type Dispatch struct {
	room int64 // bytes of overflow
}

// dispatchWindows is the overflow of such a connection, in session budgets.
const dispatchWindows = 64

// NewDispatch returns what is special about a router of Qpid Dispatch whose sessions have a
// budget of so many bytes.
func NewDispatch(sessionBytes int) *Dispatch {
	return &Dispatch{room: dispatchWindows * int64(sessionBytes)}
}

// Overflow is the transport.Conn.MaxOverflow that the connection needs.
func (d *Dispatch) Overflow() int64 { return d.room }

// makeWay sees to it that the session is not full while one of its messages cannot go on
// without the rest. It releases the message that waits for its receiver with the most bytes.
func (r *Receiver) makeWay() {
	if r.peer.Dispatch == nil || !r.Session().Full() {
		return
	}
	var stopped bool
	var most *Receiver
	r.siblings(func(o *Receiver) {
		switch {
		case o.current.d == nil || o.current.state != messageForwarded:
		case o.backlog.Len() == 0 && !o.Held():
			stopped = true
		case (most == nil || o.backlog.Bytes() > most.backlog.Bytes()) && !o.current.d.begun():
			most = o
		}
	})
	if stopped && most != nil {
		most.refuse(messaging.Released)
	}
}

// siblings calls f for each link of the session on which the peer sends.
func (r *Receiver) siblings(f func(*Receiver)) {
	r.Session().Links(func(l transport.Link) {
		if o, ok := l.(*Receiver); ok {
			f(o)
		}
	})
}

// begun tells whether a receiver has got a part of the message.
func (d *Delivery) begun() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.copies, func(c *Copy) bool { return c.encoded > 0 })
}
