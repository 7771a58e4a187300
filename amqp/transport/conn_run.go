package transport

import (
	"encoding/binary"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/buffers"
)

// Joining is a Receiving link that takes several small messages as one. Most of what a busy link gets are
// whole messages in a row, each in one frame, and their transfers differ in nothing but delivery-id and
// delivery-tag. The first one of them goes the usual way, and the others in one loop.
type Joining interface {
	// Room is how many messages more may join the last one, and how many bytes there may be before the last of them.
	Room() (messages int, bytes int64)
	// Join takes a message that has not been in stage one. It returns false, and does not take payload, if the
	// message is not like the last one.
	Join(id amqp.DeliveryNumber, settled bool, payload buffers.Slice) bool
}

// join handles the transfers that follow a whole message on e, as far as they are like its own. Head is what stood in
// the header of its frame behind the size. It returns where the next frame begins.
func (c *Conn) join(e *Endpoint, head uint32, chunk *buffers.Chunk, from, to int) int {
	link, is := e.link.(Joining)
	if !is {
		return from
	}
	s, t, b := e.session, &c.transfer, chunk.Bytes()
	most, bytes := link.Room()
	most = min(most, int(s.limit.Sub(s.nextIncomingID)))
	n := 0
	for n < most && bytes > 0 && to-from > frames.HeaderSize {
		size := int(binary.BigEndian.Uint32(b[from:]))
		if size <= frames.HeaderSize || size > min(to-from, int(c.cfg.MaxFrameSize)) || binary.BigEndian.Uint32(b[from+4:]) != head {
			break
		}
		end := from + size
		payload, alike := c.pattern.Match(b[from+frames.HeaderSize:end], t)
		if !alike || t.DeliveryID != s.nextDeliveryID {
			break
		}
		c.retain(chunk)
		if !link.Join(t.DeliveryID, t.Settled, chunk.Slice(end-len(payload), end)) {
			c.spareRefs++
			break
		}
		s.nextDeliveryID++
		s.largest = max(s.largest, len(payload)+frameOverhead)
		bytes -= int64(len(payload))
		from = end
		n++
	}
	if n > 0 {
		c.FramesIn += uint64(n)
		s.nextIncomingID += amqp.TransferNumber(n)
		e.deliveryID = s.nextDeliveryID - 1
		s.probe.reach(c, uint32(s.nextIncomingID))
		s.reopen()
	}
	return from
}
