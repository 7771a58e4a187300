package links

import (
	"errors"
	"slices"

	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// This file handles messages that a client sends in a transaction. Normally the router holds such a message until the commit
// (transaction.go). If the message's address is at the broker that runs the transaction, the message is a posting (§4.4.1)
// instead: an ordinary Delivery that goes to the broker at once, with the transactional state. The discharge waits until all
// postings have ended.
//
// On an anonymous link, the choice depends on the address in the message. The link therefore buffers the first frames in a
// head until the address has arrived.
//
// The code for incoming links runs under the lock of the client's connection.

// A Posting ties a Delivery to its transaction. Its methods may be called under any locks.
type Posting interface {
	// TransferState returns the state with which the message goes to the broker.
	TransferState() messaging.DeliveryState
	// State wraps an outcome in the transactional state in which it is reported to the client.
	State(outcome messaging.DeliveryState) messaging.DeliveryState
	// Judge returns the outcome that a state contains; the state need not be transactional. The first terminal outcome is
	// recorded as the result of the posting.
	Judge(messaging.DeliveryState) (outcome messaging.DeliveryState)
	// Void reports whether the transaction will not be committed, so that the message must not be sent.
	Void() bool
	// End is called once, when nothing of the message is left in the router.
	End()
}

// Posting returns the Posting of the message, or nil if the message is not a posting.
func (d *Delivery) Posting() Posting {
	if d.posting == nil {
		return nil
	}
	return d.posting.Posting
}

// ArrivingPosting returns the Posting of the message on this link whose last frame has not arrived. It returns nil if there
// is no such message, or if that message is not a posting.
func (r *Receiver) ArrivingPosting() Posting {
	for _, f := range slices.Backward(r.backlog.Frames()) {
		switch {
		case f.last(), f.first && f.posting == nil:
			return nil
		case f.first:
			return f.posting.Posting
		}
	}
	if r.current.d == nil {
		return nil
	}
	return r.current.d.Posting()
}

// A posting wraps the interface value, so that a Delivery needs only one word to refer to it.
type posting struct{ Posting }

// heads holds, for each anonymous link of a connection, the transactional message whose address has not arrived yet.
type heads map[*Receiver]*head

// A head is the beginning of a transactional message whose address has not arrived yet. Its frames are merged into one.
type head struct {
	transfer frames.Transfer // the fields of the merged frame
	bytes    []byte          // the payload so far
	nextScan int             // length at which to scan for the address again; it doubles, so the total cost is linear
	charged  int64           // bytes of memory charged to the connection
	done     func()          // the result of Transactions.Begun
}

// chargeMemory brings the memory that is charged for h up to date.
func (h *head) chargeMemory(to *buffers.Holder) {
	size := int64(cap(h.bytes) + len(h.transfer.State.Raw))
	to.Charge(size - h.charged)
	h.charged = size
}

// sortTransactional handles a frame of a transactional message on an anonymous link. It buffers frames until the address is
// known, the message ends, or maxEnvelope bytes have arrived, and then passes them to postOrHold as one first frame.
func (r *Receiver) sortTransactional(t *frames.Transfer, payload buffers.Slice, first bool) error {
	r.run = nil // otherwise Join would add the next transfer, which has the same state, to the open batch
	h := r.peer.heads.of(r)
	b := payload.Bytes()
	switch {
	case h != nil:
		h.bytes = append(h.bytes, b...)
		h.transfer.More = t.More
		h.transfer.Aborted = t.Aborted
		h.transfer.Settled = t.Settled || h.transfer.Settled
		t = &h.transfer
		b = h.bytes
	case !first:
		return r.holdTransactional(t, payload, false)
	}
	var to []byte
	known := !t.More || t.Aborted || len(b) >= maxEnvelope
	if known || h == nil || len(b) >= h.nextScan {
		var found bool
		to, found = destinationIn(b, t.MessageFormat)
		known = known || found
		if h != nil {
			h.nextScan = 2 * len(b)
		}
	}
	r.inTransaction = !known
	if !known {
		if h == nil {
			h = r.peer.keepHead(r, t, b)
		}
		h.chargeMemory(r.holder())
		payload.Release()
		r.Session().Pulled(1)
		return nil
	}
	if h != nil {
		r.forgetHead(h)
		payload.Release()
		chunk := buffers.GetChunk(r.holder(), len(b))
		payload = chunk.Slice(0, copy(chunk.Bytes(), b))
	}
	return r.postOrHold(t, payload, true, to)
}

// postOrHold handles a frame of a transactional message whose address is known. If the first frame turns out to be that of a
// posting, the message takes the normal path; otherwise the frame goes to the transaction to be held. The argument to is the
// message's address on an anonymous link, and nil on other links.
func (r *Receiver) postOrHold(t *frames.Transfer, payload buffers.Slice, first bool, to []byte) error {
	addressed := !r.anonymous || len(to) > 0
	if first && addressed && !t.Aborted {
		if p := r.forward.Posting(t.State, to); p != nil {
			r.run = nil
			return r.stage(t, payload, true, &posting{p})
		}
	}
	return r.holdTransactional(t, payload, first)
}

// destinationIn returns the to field of the message that begins with b, or nil if it has none. The result known is false if
// more of the message is needed to decide.
func destinationIn(b []byte, format uint32) (to []byte, known bool) {
	if format != 0 {
		return nil, true
	}
	env, err := messaging.Scan(b, messaging.SectionProperties)
	if err == nil && env.Properties.Len() > 0 {
		to, _, _ = messaging.PropertiesTo(env.Properties.Of(b))
	}
	return to, !errors.Is(err, messaging.ErrIncomplete)
}

// of returns the head that is being buffered for r, or nil. A nil m is allowed.
func (m *heads) of(r *Receiver) *head {
	if m == nil {
		return nil
	}
	return (*m)[r]
}

// keepHead starts a head for r with a copy of the first frame, and announces the message to the transaction.
func (p *Peer) keepHead(r *Receiver, t *frames.Transfer, b []byte) *head {
	if p.heads == nil {
		p.heads = &heads{}
	}
	h := &head{
		transfer: frames.Transfer{DeliveryID: t.DeliveryID, MessageFormat: t.MessageFormat, State: t.State.Clone(), Settled: t.Settled},
		bytes:    slices.Clone(b),
		done:     p.Transactions.Begun(t.State),
	}
	(*p.heads)[r] = h
	return h
}

// forgetHead removes the link's head, and undoes its memory charge and its announcement.
func (r *Receiver) forgetHead(h *head) {
	delete(*r.peer.heads, r)
	r.holder().Charge(-h.charged)
	h.done()
}

// dropHead discards the head, if any, of a link that has ended, and fails the message's transaction.
func (r *Receiver) dropHead() {
	if h := r.peer.heads.of(r); h != nil {
		r.forgetHead(h)
		r.peer.Transactions.Fail(h.transfer.State, "an anonymous link ended in the middle of a message")
	}
}

// disposedPosting implements Copy.Disposed for a posting, under the lock of the outgoing link's connection. The delivery is
// settled at the first terminal outcome, because the discharge waits for it. A settlement without an outcome counts as
// accepted.
func (c *Copy) disposedPosting(p *transport.Disposition) (settled bool) {
	outcome := c.d.posting.Judge(p.State)
	switch {
	case !p.Settled && !outcome.IsTerminal():
		return false
	case !p.Settled:
		c.settleAtReceiver(p)
	case !outcome.IsTerminal():
		outcome = messaging.Accepted
	}
	c.endWithOutcome(&outcome)
	return true
}
