package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/forwarding/pending"
)

// While the settings of an address change, its receivers are away. Links with a target are stopped then.
// An anonymous link serves other addresses too, so it postpones the messages for that one. They count on the
// link like any that wait, and are resolved when the pause ends.

// pauses tells an anonymous link which addresses are changing.
type pauses interface {
	// Any reports whether an address is paused. It is cheap.
	Any() bool
	// Name returns the name under which the address of a message would be paused; empty if it cannot be.
	Name(to []byte) string
	// Await returns where the messages of a link have to wait; nil if they need not.
	Await(name string, from *links.Receiver) *Postponed
}

// Postponed are the messages of one connection for one paused address, in the order of their arrival: another
// router brings those of one sender on several links. They are guarded by the lock of the connection.
type Postponed struct {
	Conn  *transport.Conn
	queue pending.Queue
}

// Resume forwards the messages, also those whose link has left. It calls forget first, under the same hold of
// the connection's lock, so that later messages neither join them nor overtake them.
func (q *Postponed) Resume(forget func()) {
	q.Conn.Do(func(*transport.Conn) {
		forget()
		pending.Resume(&q.queue, func(n *Anonymous, batch []*links.Delivery) { n.dispatch(batch[0].From(), batch, nil) })
	})
}

// postpone takes messages for one address if that is paused, or if earlier ones still wait. Paused may be nil.
func (n *Anonymous) postpone(r *links.Receiver, batch []*links.Delivery, paused pauses) bool {
	if paused == nil || !paused.Any() {
		return false
	}
	name := paused.Name(batch[0].To())
	if name == "" {
		return false
	}
	q := paused.Await(name, r)
	if q == nil {
		return false
	}
	if q.queue.Drops == nil {
		q.queue.Address, q.queue.Reason, q.queue.Drops = name, pending.Reconfiguration, n.Stats
	}
	q.queue.Add(n, batch...)
	return true
}
