package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward/pending"
)

// While an address is being reconfigured it is paused, and its receivers are absent. Incoming links that have the address as
// their target are stopped meanwhile. An anonymous link cannot be stopped, because it serves other addresses too, so it
// postpones only the messages for the paused address. These count against the link like any other waiting messages, and
// their address is looked up when the pause ends.

// pauses lets an anonymous link find out which addresses are paused.
type pauses interface {
	// Any reports whether any address is paused. It is cheap.
	Any() bool
	// Name returns the name under which the address in a message's "to" field would be paused. It returns the empty string
	// for an address that cannot be paused.
	Name(to []byte) string
	// Await returns the queue in which the messages of a link for the named address must wait, or nil if they can be
	// forwarded.
	Await(name string, from *links.Receiver) *Postponed
}

// Postponed holds the messages of one connection for one paused address, in their order of arrival. There is a queue for
// each connection rather than each link, because another router may bring the messages of one sender on several links. The
// queue is guarded by the lock of Conn.
type Postponed struct {
	Conn  *transport.Conn
	queue pending.Queue
}

// Resume forwards the postponed messages, including any whose link has detached. It first calls forget, which must
// unregister q. Both happen under one hold of the connection's lock, so later messages can neither join the queue nor
// overtake it.
func (q *Postponed) Resume(forget func()) {
	q.Conn.Do(func(*transport.Conn) {
		forget()
		pending.Resume(&q.queue, func(n *Anonymous, batch []*links.Delivery) { n.dispatch(batch[0].From(), batch, nil) })
	})
}

// postpone queues a batch of messages, which all have the same address, if that address is paused or earlier messages for it
// are still postponed. It reports whether it has taken the batch. The argument paused may be nil.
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
		q.queue.Address = name
		q.queue.Reason = pending.Reconfiguration
		q.queue.Drops = n.Stats
	}
	q.queue.Add(n, batch...)
	return true
}
