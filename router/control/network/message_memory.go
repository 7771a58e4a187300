package network

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"sluice/router/control/mesh"
	"sluice/router/control/mesh/omitted"
	"sluice/router/forward/quota"
)

// Large routing messages are charged to quota.Routing by the capacity of their buffers, from their first frame until they
// have been read and passed on. Small messages are bounded by the credit of the control links.

const (
	smallMessage = 32 << 10
	// largestMessage is the size of the largest message that a control link accepts.
	largestMessage = 16 << 20
	// traceBytes is spare capacity, so that a message can be passed on without a copy.
	traceBytes = 1 << 10
	// dropsLast is how long a dropped message is reported.
	dropsLast = 10 * time.Second
)

// messageMemory is the part of a Network that counts those messages. Its budget is nil if there is no ledger. The other
// fields belong to Run.
type messageMemory struct {
	budget *quota.Routing
	read   int64 // bytes charged for messages that have been read, to which pending outputs may still refer

	dropped   int    // the number of recently dropped messages
	from      string // the neighbour of the last dropped message
	droppedAt time.Time
}

// charged returns the bytes that are charged for a message: its capacity, or 0 if it is small.
func charged(message []byte) int64 {
	if cap(message) <= smallMessage {
		return 0
	}
	return int64(cap(message))
}

func (m *messageMemory) take(n int64) bool { return m.budget == nil || n == 0 || m.budget.Take(n) }

func (m *messageMemory) release(n int64) {
	if m.budget != nil && n > 0 {
		m.budget.Release(n)
	}
}

// Grow implements links.ControlMemory.
func (m *messageMemory) Grow(message, frame []byte, last bool) []byte {
	size := int64(len(message) + len(frame))
	switch prefix := message; {
	case last:
	case size <= smallMessage:
		size = smallMessage
	default:
		if len(prefix) == 0 {
			prefix = frame
		}
		if claimed := mesh.Size(prefix); claimed >= size {
			size = min(claimed, largestMessage)
		} else {
			size = min(2*size, largestMessage)
		}
	}
	if size > smallMessage {
		if size += traceBytes; !m.take(size) {
			return nil
		}
	}
	defer m.Release(message)
	return append(make([]byte, 0, size), message...)
}

// Release implements links.ControlMemory.
func (m *messageMemory) Release(message []byte) { m.release(charged(message)) }

// canDecode reports whether there is room for the lists of a message.
func (m *messageMemory) canDecode(message []byte) bool {
	return m.budget == nil || len(message) <= smallMessage || m.budget.FitsDecoded(mesh.DecodedSize(message))
}

// releaseRead releases the charge for the messages that have been read. It is called when nothing refers to them any more.
func (m *messageMemory) releaseRead() {
	m.release(m.read)
	m.read = 0
}

// A letter is an encoded routing message, which several trunks (inter-router connections) may have to send.
type letter struct {
	bytes   []byte
	charged int64
	memory  *messageMemory
	holders atomic.Int32 // the reference count, which matters only if charged is not 0
}

// encode returns a letter with one reference, which the caller holds, or nil if there is no memory for it. An urgent message
// is not charged.
func (m *messageMemory) encode(message *mesh.Message, urgent bool) *letter {
	l := &letter{memory: m}
	l.bytes = message.Reuse()
	if l.bytes == nil {
		l.bytes = message.Append(nil)
	}
	if !urgent {
		l.charged = charged(l.bytes)
	}
	passed := min(l.charged, m.read) // a message that is passed on has been charged already
	if !m.take(l.charged - passed) {
		return nil
	}
	m.read -= passed
	l.holders.Store(1)
	return l
}

// release drops one reference, and releases the charge with the last. l may be nil.
func (l *letter) release() {
	if l != nil && l.charged > 0 && l.holders.Add(-1) == 0 {
		l.bytes = nil
		l.memory.release(l.charged)
	}
}

// noteDropped counts and logs a message from or to a neighbour that was dropped for lack of memory.
func (n *Network) noteDropped(p *peer) {
	m := &n.memory
	m.dropped, m.from, m.droppedAt = m.dropped+1, n.neighborAt(p), time.Now()
	log := n.log("memory")
	log.Warn().Str("router", m.from).Msg("a large routing message was dropped for lack of memory, and will be repeated; if this goes on, raise memoryLimit")
}

// neighborAt returns the id of the router that a trunk leads to; empty if that is not known yet.
func (n *Network) neighborAt(p *peer) string {
	if n.routes != nil {
		for i := range n.routes.Neighbors {
			if nb := &n.routes.Neighbors[i]; slices.Contains(nb.Links, p.trunk.ID) {
				return nb.ID
			}
		}
	}
	return ""
}

// omitted reports the messages that have been dropped of late.
func (m *messageMemory) omitted(now time.Time) []omitted.Group {
	if now.Sub(m.droppedAt) >= dropsLast {
		m.dropped = 0
	}
	if m.dropped == 0 {
		return nil
	}
	limit := fmt.Sprintf("%d MiB of memory for routing messages", m.budget.Limit()>>20)
	return []omitted.Group{{Kind: omitted.RoutingMessages, Count: m.dropped, Limit: limit, Router: m.from, Memory: true}}
}
