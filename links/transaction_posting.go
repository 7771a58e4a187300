package links

import (
	"errors"
	"slices"

	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// What a link sends in a transaction is held until the commit (transaction.go), unless its address is at the
// broker of the transaction. Then it is a posting (§4.4.1): a Delivery like any other, which goes to the broker at once
// with the transactional state. The discharge waits for its end.

// A Posting ties a Delivery to its transaction. Its methods are called under any locks.
type Posting interface {
	// TransferState returns the state with which the message goes to the broker.
	TransferState() messaging.DeliveryState
	// State returns the transactional state in which the client hears of an outcome.
	State(outcome messaging.DeliveryState) messaging.DeliveryState
	// Judge returns the outcome in a state, which need not be transactional. The first terminal one counts.
	Judge(messaging.DeliveryState) (outcome messaging.DeliveryState)
	// Void reports whether the transaction will not be committed, so that the message must not be sent.
	Void() bool
	// End is called once, when nothing of the message is left in the router.
	End()
}

// Posting is nil unless the message belongs to a transaction.
func (d *Delivery) Posting() Posting {
	if d.posting == nil {
		return nil
	}
	return d.posting.Posting
}

// ArrivingPosting returns that of the message whose last frame has not come; nil if there is none.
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

// A posting keeps a Posting in one word of a Delivery.
type posting struct{ Posting }

// heads are the messages of a connection's transactions whose address has not arrived yet.
type heads map[*Receiver]*head

// A head is the frames of such a message, as one.
type head struct {
	transfer frames.Transfer
	bytes    []byte
	nextLook int    // doubles, so that the cost is linear
	charged  int64  // to the connection
	done     func() // see Transactions.Begun
}

// weigh brings the memory that is charged for h up to date.
func (h *head) weigh(to *buffers.Holder) {
	size := int64(cap(h.bytes) + len(h.transfer.State.Raw))
	to.Charge(size - h.charged)
	h.charged = size
}

// sortTransactional takes a frame of a transaction on an anonymous link.
func (r *Receiver) sortTransactional(t *frames.Transfer, payload buffers.Slice, first bool) error {
	r.run = nil // Join would take the next transfer, which has the same state
	h, b := r.peer.heads.of(r), payload.Bytes()
	switch {
	case h != nil:
		h.bytes = append(h.bytes, b...)
		h.transfer.More, h.transfer.Aborted, h.transfer.Settled = t.More, t.Aborted, t.Settled || h.transfer.Settled
		t, b = &h.transfer, h.bytes
	case !first:
		return r.holdTransactional(t, payload, false)
	}
	var to []byte
	known := !t.More || t.Aborted || len(b) >= maxEnvelope
	if known || h == nil || len(b) >= h.nextLook {
		var found bool
		to, found = destinationIn(b, t.MessageFormat)
		if known = known || found; h != nil {
			h.nextLook = 2 * len(b)
		}
	}
	if r.inTransaction = !known; !known {
		if h == nil {
			h = r.peer.keepHead(r, t, b)
		}
		h.weigh(r.holder())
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

// postOrHold takes a frame of a transaction whose address is known. To is nil unless the link is anonymous.
func (r *Receiver) postOrHold(t *frames.Transfer, payload buffers.Slice, first bool, to []byte) error {
	addressed := !r.anonymous || len(to) > 0
	if f, ok := r.forward.(Poster); ok && first && addressed && !t.Aborted {
		if p := f.Posting(t.State, to); p != nil {
			r.run = nil
			return r.stage(t, payload, true, &posting{p})
		}
	}
	return r.holdTransactional(t, payload, first)
}

// destinationIn returns the address of the message that begins with b. Known is false if more of it is needed.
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

// of returns the head that is arriving on r; nil for none. M may be nil.
func (m *heads) of(r *Receiver) *head {
	if m == nil {
		return nil
	}
	return (*m)[r]
}

func (p *Peer) keepHead(r *Receiver, t *frames.Transfer, b []byte) *head {
	if p.heads == nil {
		p.heads = &heads{}
	}
	h := &head{
		transfer: frames.Transfer{DeliveryID: t.DeliveryID, MessageFormat: t.MessageFormat, State: t.State.Clone(), Settled: t.Settled},
		bytes:    append([]byte(nil), b...),
		done:     p.Transactions.Begun(t.State),
	}
	(*p.heads)[r] = h
	return h
}

func (r *Receiver) forgetHead(h *head) {
	delete(*r.peer.heads, r)
	r.holder().Charge(-h.charged)
	h.done()
}

// dropHead fails the transaction of a message whose link has ended before its address was known.
func (r *Receiver) dropHead() {
	if h := r.peer.heads.of(r); h != nil {
		r.forgetHead(h)
		r.peer.Transactions.Fail(h.transfer.State, "an anonymous link ended in the middle of a message")
	}
}

// disposedPosting is Disposed for a posting. It is settled with the first outcome, since the discharge waits for that.
func (c *Copy) disposedPosting(p *transport.Disposition) (settled bool) {
	outcome := c.d.posting.Judge(p.State)
	switch {
	case !p.Settled && !outcome.IsTerminal():
		return false
	case !p.Settled:
		c.confirm(p)
	case !outcome.IsTerminal():
		outcome = messaging.Accepted
	}
	c.settle(&outcome)
	return true
}
