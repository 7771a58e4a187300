package links

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/settle"
)

// This file is what package spool needs of a delivery: its bytes on their way to the disk, and its past on the way back. The methods of
// Job may be called only by the current owner of the delivery.

// SpoolPeer is the sender of the jobs that this router has stored. ID is the id of this router.
func SpoolPeer(id string) *Peer { return &Peer{Self: routerName(id), Spool: true} }

// IsStored reports whether the job has come from this router's disk, where it stays until it has a final outcome.
func (j Job) IsStored() bool { return j.d.from.peer.Spool }

// staysStored reports whether d is a stored job that ends with this failure without having been given up. The spool sends it again.
func (d *Delivery) staysStored(failure *messaging.DeliveryState) bool {
	return d.from.peer.Spool && d.Job().Ending(*failure).Reason == ""
}

// Number returns the delivery-id of the first message.
func (j Job) Number() amqp.DeliveryNumber { return j.d.id }

// Format returns the message-format.
func (j Job) Format() uint32 { return j.d.format }

// PublishedTo returns the topic of the nth remaining message if the job is for a subscription, and otherwise "".
func (j Job) PublishedTo(nth int) string {
	if !j.d.shared {
		return ""
	}
	return j.d.topicAt(j.d.taken + int32(nth))
}

// Restore gives a job that has been read from the disk what it had when it was stored. The deadline is 0 for none.
func (j Job) Restore(tenantDepth int, moves uint8, deadline int64) {
	j.RaiseTenantDepth(tenantDepth)
	j.d.moves, j.d.Deadline = moves, deadline
}

// Collect makes the caller the reader of an incomplete message's Content, and lets the rest arrive.
func (j Job) Collect() {
	d := j.d
	d.Content.Attach(1)
	d.part.dropped(nil)
	d.mu.Lock()
	d.bound = true
	d.mu.Unlock()
	d.tellBound(nil)
}

// Abstain takes a branch out of the outcome that its sender gets. Its bytes still count at the sender's link until it has left.
func (d *Delivery) Abstain(by *transport.Conn) {
	if !d.Settled() {
		d.acceptedEarly = true
		d.parent.flags.Or(hasAbstainer)
		d.Resolve(by, true, settle.Unmatched)
		d.state.Store(uint32(deliverySettled))
	}
}

// An Exporter composes messages as a client would receive them on arrival, but without the annotation for Job.PublishedTo. The zero
// value is ready to use.
type Exporter struct {
	to   Sender
	peer Peer
	copy Copy

	// The result of the last call of Compose.
	d      *Delivery
	nth    int
	prefix []byte
	skip   int
}

// Front borrows what replaces the first skip bytes of the nth remaining message of d, until the next call.
func (x *Exporter) Front(d *Delivery, nth int) (prefix []byte, skip int) {
	x.to.peer, x.copy.first = &x.peer, d.taken
	topic, topics := d.topic, d.topics
	if d.shared {
		d.topic, d.topics = "", nil
	}
	prefix, skip = d.compose(&x.to, &x.copy, nth, d.Arrived)
	d.topic, d.topics = topic, topics
	return prefix, skip
}

// Compose prepares the nth remaining message of a complete delivery for Write, and returns its size.
func (x *Exporter) Compose(d *Delivery, nth int) int64 {
	x.d, x.nth = d, nth
	x.prefix, x.skip = x.Front(d, nth)
	size := d.Size()
	if d.n > 1 {
		size = int64(d.remainingMessages()[nth].Len())
	}
	return size + int64(len(x.prefix)-x.skip)
}

// Write calls write with the pieces of the message that Compose has prepared. The message stays in memory, and no lock is held.
func (x *Exporter) Write(write func([]byte)) {
	d, skip := x.d, x.skip
	x.d = nil
	if len(x.prefix) > 0 {
		write(x.prefix)
	}
	if d.n > 1 {
		write(d.remainingMessages()[x.nth].Bytes()[skip:])
		return
	}
	if whole, ok := d.Content.Whole(); ok {
		write(whole.Bytes()[skip:])
		return
	}
	var pieces [][]byte
	d.Content.Each(func(b []byte) { pieces = append(pieces, b) })
	for _, b := range pieces {
		n := min(skip, len(b))
		write(b[n:])
		skip -= n
	}
}
