package transport

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

// Transfers and dispositions that cross a detach or an end reach no link (§2.6.5). If they are part of a transaction, the
// peer could still commit the rest of it, so they are reported to Conn.Discarded.

// lostDeliveries records the highest delivery-id among a session's outgoing deliveries that were lost with their links.
// It is guarded by the connection's lock.
type lostDeliveries struct {
	any  bool
	last amqp.DeliveryNumber
}

func (l *lostDeliveries) add(last amqp.DeliveryNumber) {
	if !l.any || l.last.Less(last) {
		l.any = true
		l.last = last
	}
}

// mayInclude reports whether a receiver's disposition may name a lost delivery.
func (l *lostDeliveries) mayInclude(f *frames.Disposition) bool {
	return f.Role == amqp.RoleReceiver && l.any && !l.last.Less(f.First)
}

func (c *Conn) discarded(s messaging.DeliveryState) {
	if s.Kind == messaging.StateTransactional && c.Discarded != nil {
		c.Discarded(s)
	}
}

// An Enlister enters outcomes of incoming messages in transactions that the peer coordinates. It is called under the
// lock of the connection.
type Enlister interface {
	// Enlist returns the state that the peer must now get for n messages of a link. It returns false if the ticket,
	// which is borrowed, names no open transaction.
	Enlist(ticket []byte, link *Endpoint, n int) (messaging.DeliveryState, bool)
}

// EndedByPeer reports whether the peer has ended the link first, so that it may have discarded the last dispositions.
func (e *Endpoint) EndedByPeer() bool { return e.endedByPeer }
