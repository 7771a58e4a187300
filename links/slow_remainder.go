package links

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// This file finishes a complete message whose receiver has been skipped in the middle of it, because many client libraries do not
// survive an abort. The Copy ends as it would for an abort, which frees the sender. The link keeps only the unwritten bytes, and
// writes them in place of the aborting transfer.
//
// This remainder must not stay in the sender's memory quota. A small remainder is copied into the receiver's quota. A large one
// can be kept only if the message was gathered, so that all but its last chunk count in the budget for gathered messages
// (buffers/gather.go).
//
// Everything here runs under the lock of the outgoing link's connection.

// maxCopiedRemainder is the largest remainder, in bytes, that is copied.
const maxCopiedRemainder = 1 << 20

// A remainder is the unwritten end of a delivery. A link has at most one.
type remainder struct {
	id    amqp.DeliveryNumber
	parts []buffers.Slice // each with a reference
}

// keepRemainder takes the unwritten bytes of c, the copy that the link is writing, and reports whether it has done so. The caller
// ends c. Routers and brokers get an abort instead, which they understand.
func (s *Sender) keepRemainder(c *Copy) bool {
	d := c.d
	if s.peer.Router || s.journal != nil || d.posting != nil {
		return false
	}
	// The publisher's router does not learn that a shared subscription is being skipped, and a streamed message leaves no queue
	// there by which it could tell. So it would hold the publisher until the remainder has been written.
	if d.cutThrough && d.FromInterior() && c.outlet.to.IsShared() {
		return false
	}
	refused := c.state == copyCut || (s.most != 0 && d.untappedSize() > s.most)
	if refused || !d.Complete() || d.Aborted() {
		return false
	}
	holder := s.conn.Holder()
	size := d.Size() - c.cursor.Read
	copies := size <= min(maxCopiedRemainder, holder.Room()/4)
	// Hung receivers must leave the sender room to gather its next message.
	shares := d.Gathered() && !d.cutThrough && d.from.holder().GatherRoom() >= d.Size()
	if !copies && !shares {
		return false
	}
	r := &remainder{id: c.id}
	if len(c.unsentHead) > 0 {
		r.addCopy(holder, c.unsentHead)
	}
	for more := true; more; {
		var part buffers.Slice
		part, more = d.Content.Next(&c.cursor, buffers.MaxChunk)
		if copies {
			r.addCopy(holder, part.Bytes())
		} else {
			part.Retain(1)
			r.parts = append(r.parts, part)
		}
		d.Content.Advance(&c.cursor, part.Len())
	}
	s.failures.ensureRecord().remainder = r
	return true
}

// addCopy appends a copy of b, which counts at holder.
func (r *remainder) addCopy(holder *buffers.Holder, b []byte) {
	chunk := buffers.GetChunk(holder, len(b))
	r.parts = append(r.parts, chunk.Slice(0, copy(chunk.Bytes(), b)))
}

func (s *Sender) hasRemainder() bool {
	return s.aborts && s.failures.record != nil && s.failures.record.remainder != nil
}

// writeRemainder writes one frame of the remainder, and returns its size. The delivery is settled, since its sender has an outcome.
func (s *Sender) writeRemainder(o *transport.Output) int {
	r := s.failures.record.remainder
	t := &o.Scratch
	*t = frames.Transfer{Handle: uint32(s.ep.Handle()), HasSettled: true, Settled: !s.unsettledOnly}
	part := r.parts[0]
	n := min(part.Len(), s.Session().RoomFor(t, part.Len()), s.conn.PayloadLimit())
	t.More = n < part.Len() || len(r.parts) > 1
	s.Session().Send(o, s.ep, t, nil, part.Part(0, n))
	s.Counters.Bytes += uint64(n)
	switch {
	case n < part.Len():
		r.parts[0] = part.Part(n, part.Len())
	case len(r.parts) > 1:
		part.Release()
		r.parts = r.parts[1:]
	default:
		if s.unsettledOnly {
			s.Session().Dispose(amqp.RoleSender, r.id, 1, true, messaging.DeliveryState{})
		}
		s.dropRemainder()
	}
	return n + 1
}

// dropRemainder releases the remainder, if there is one.
func (s *Sender) dropRemainder() {
	if !s.hasRemainder() {
		return
	}
	for _, part := range s.failures.record.remainder.parts {
		part.Release()
	}
	s.failures.record.remainder = nil
	s.aborts = false
}
