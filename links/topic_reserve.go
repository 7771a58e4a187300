package links

import (
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/settle"
)

// A router that does not know all named subscriptions yet publishes a message to those that it knows, and keeps a Reserve for the
// others (forward/topic_isolation.go). A Reserve has two parts, either of which may be missing: a copy of the message, from which jobs
// are made later, and a share in the publisher's outcome, which withholds that outcome.

// A Reserve is what remains of a published message for the subscriptions that the router may yet learn of. It has no lock.
type Reserve struct {
	copy    *Delivery    // it has no outcome and counts against no link; nil if the bytes are not kept
	awaited *Delivery    // the delivery whose outcome is withheld, or nil
	logged  *Observation // of the message log, whose entry does not wait for copy; nil for none
}

// ReserveBytes returns the memory that a Reserve with a copy of d takes.
func (d *Delivery) ReserveBytes() int64 { return d.Size() + deliveryBytes }

// CanCopy reports whether Reserve may keep a copy of the single message d.
func (d *Delivery) CanCopy() bool { return !d.Streamed() && d.Job().CanAcceptEvent() }

// Reserve makes a Reserve of a single message that has not been forwarded. It returns the delivery that takes the place of d.
func (d *Delivery) Reserve(copies, withholds bool, by *transport.Conn) (rest *Delivery, r Reserve) {
	if copies {
		if d.Shares() == 0 {
			d.Compact()
		}
		c := d.newShareBranch()
		c.acceptance, c.acceptedEarly, c.upstream = acceptedQueued, true, upstreamNothing
		c.stopCountingOnLink(by)
		c.Job().KeepApart()
		d.from.holder().Charge(deliveryBytes)
		r.copy, r.logged = c, c.leaveLog()
	}
	if !withholds {
		return d, r
	}
	if copies {
		d.Park()
	}
	d.Fork(2)
	rest = d.BranchShare(by)
	d.endShare(1, by)
	r.awaited = d
	return rest, r
}

// HasCopy reports whether Job may be called.
func (r *Reserve) HasCopy() bool { return r.copy != nil }

// Withholds reports whether the publisher's outcome waits for Answer.
func (r *Reserve) Withholds() bool { return r.awaited != nil }

// IsNeeded reports whether the Reserve is still of use. It is not if it has nothing left, or if its publisher has lost its connection
// without an outcome, and so has to send the message again.
func (r *Reserve) IsNeeded() bool {
	if d := r.awaited; d != nil {
		return !d.Settled() || (r.copy != nil && !d.Disowned())
	}
	return r.copy != nil
}

// Job returns a new delivery of the message for one more subscription. While the outcome is withheld, it waits for that of the job too.
// Otherwise the job counts as accepted by this router.
func (r *Reserve) Job() *Delivery {
	b := r.copy.newShareBranch()
	if b.balance != nil {
		b.balance.enterCopies(1)
	}
	d := r.awaited
	b.joinLog(r.logged, d != nil)
	if d == nil {
		r.copy.retain(1)
		r.copy.addBranch(b, false)
		b.stopCountingOnLink(nil)
		b.Job().KeepApart()
		return b
	}
	b.booking = d.booking
	b.isCopy = true
	d.retain(1)
	d.shares.Add(1)
	d.mu.Lock()
	d.expectOutcomes(1)
	d.mu.Unlock()
	d.addBranch(b, true)
	return b
}

// Answer contributes an outcome, and stops withholding that of the publisher. It does nothing unless Withholds is true.
func (r *Reserve) Answer(outcome messaging.DeliveryState) {
	if d := r.awaited; d != nil {
		r.awaited = nil
		d.countDrop(0, 1, &outcome)
		d.resolveOne(nil, 0, true, false, true, outcome)
		d.Release()
	}
}

// End frees the Reserve. An outcome that it still withholds is left to the other recipients.
func (r *Reserve) End() {
	r.Answer(settle.Unmatched)
	if c := r.copy; c != nil {
		r.copy = nil
		c.from.holder().Charge(-deliveryBytes)
		c.Release()
	}
}
