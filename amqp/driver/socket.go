package driver

import (
	"bytes"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"sluice/amqp/internal/lock"
	"sluice/buffers"
)

// WrapSocket prepares a socket for TLS or WebSocket to be layered on it. A Driver that finds it
// through the layers' NetConn methods does the I/O itself, in batches. The layers must be able to
// resume a read that has returned os.ErrDeadlineExceeded.
func WrapSocket(c net.Conn) net.Conn {
	if _, wrapped := layer[*socket](c); wrapped {
		return c
	}
	return &socket{Conn: c}
}

// layer returns the topmost layer of c that is a T.
func layer[T any](c net.Conn) (t T, ok bool) {
	for {
		if t, ok = c.(T); ok {
			return t, true
		}
		upper, layered := c.(interface{ NetConn() net.Conn })
		if !layered {
			return t, false
		}
		c = upper.NetConn()
	}
}

// sendQueueOf returns the send queue below c, or nil.
func sendQueueOf(c net.Conn) sendQueue {
	if q, ok := layer[sendQueue](c); ok {
		if !q.SetLowWater(0) {
			return nil
		}
		return q
	}
	return kernelQueue(c)
}

// A socket is the bottom layer of TLS or WebSocket. During their handshakes it passes calls on to the underlying
// connection. While a layeredWire is attached, the layers read from memory and write to memory instead, and never block.
// Records that the layers write on their own (key updates, alerts, pongs) join the same queue as the data, so records leave
// in the order in which they were encrypted.
type socket struct {
	net.Conn
	attached atomic.Bool
	unread   []byte // received, and not yet read by the layers; only the reader uses it

	mu      lock.Mutex[socket] // guards the fields below
	holder  *buffers.Holder
	queue   records
	batch   int // size of the batch that is being encoded, or 0
	control int // bytes of queue that were written outside a batch
}

// The layers above a socket, such as WebSocket, find these methods by type assertion.
var _ interface {
	CloseWrite() error
	NetConn() net.Conn
	ControlBacklog() (n int, queued bool)
} = (*socket)(nil)

// errWouldBlock is the error that the layers get from Read when they have consumed all received bytes.
var errWouldBlock = os.ErrDeadlineExceeded

// maxControl bounds the bytes of replies that a peer can cause without reading them.
const maxControl = 64 << 10

var errControlFlood = errors.New("the peer keeps requesting TLS key updates without reading the replies")

// NetConn returns the underlying connection.
func (s *socket) NetConn() net.Conn { return s.Conn }

func (s *socket) Read(b []byte) (int, error) {
	switch {
	case len(s.unread) > 0:
		n := copy(b, s.unread)
		s.unread = s.unread[n:]
		return n, nil
	case s.attached.Load():
		return 0, errWouldBlock
	}
	return s.Conn.Read(b)
}

func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	if !s.attached.Load() {
		s.mu.Unlock()
		return s.Conn.Write(b)
	}
	defer s.mu.Unlock()
	if s.batch == 0 {
		s.control += len(b)
		if s.control > maxControl {
			return 0, errControlFlood
		}
	}
	s.queue.add(s.holder, b, s.batch)
	return len(b), nil
}

// ControlBacklog returns how many bytes that the layers have written on their own wait to be sent, and whether writes are
// queued at all. Package websocket uses it to decide whether to answer a ping.
func (s *socket) ControlBacklog() (n int, queued bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.control, s.attached.Load()
}

// SetWriteDeadline does not apply to queued writes. crypto/tls sets a deadline in the past as soon
// as it has written close_notify.
func (s *socket) SetWriteDeadline(t time.Time) error {
	if s.attached.Load() {
		return nil
	}
	return s.Conn.SetWriteDeadline(t)
}

// CloseWrite half-closes the underlying connection, if that is possible.
func (s *socket) CloseWrite() error { return closeWrite(s.Conn) }

// beginBatch announces n bytes of data.
func (s *socket) beginBatch(n int) {
	s.mu.Lock()
	s.batch = n
	s.mu.Unlock()
}

// endBatch exchanges the queue for r, which is empty.
func (s *socket) endBatch(r *records) {
	s.mu.Lock()
	s.queue, *r = *r, s.queue
	s.batch = 0
	s.control = 0
	s.mu.Unlock()
}

// detach makes the socket pass calls on again, and moves the queue to r.
func (s *socket) detach(r *records) {
	s.unread = bytes.Clone(s.unread)
	s.attached.Store(false)
	s.endBatch(r)
}

// records are encoded bytes in pooled memory.
type records struct {
	vec    [][]byte // the used part of each chunk
	chunks []*buffers.Chunk
}

// add appends a copy of b, which is part of about total bytes.
func (r *records) add(h *buffers.Holder, b []byte, total int) {
	for len(b) > 0 {
		last := len(r.vec) - 1
		if last < 0 || len(r.vec[last]) == cap(r.vec[last]) {
			c := buffers.GetChunk(h, min(max(len(b), total), stageSize))
			r.vec = append(r.vec, c.Bytes()[:0])
			r.chunks = append(r.chunks, c)
			last++
		}
		n := min(len(b), cap(r.vec[last])-len(r.vec[last]))
		r.vec[last], b = append(r.vec[last], b[:n]...), b[n:]
	}
}

func (r *records) release() {
	for _, c := range r.chunks {
		c.Release(1)
	}
	clear(r.vec)
	clear(r.chunks)
	r.vec = r.vec[:0]
	r.chunks = r.chunks[:0]
}
