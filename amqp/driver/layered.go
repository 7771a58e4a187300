package driver

import (
	"net"
	"sync/atomic"
	"time"

	"sluice/amqp/clock"
	"sluice/buffers"
)

// A layeredWire is TLS, WebSocket or both on another wire. The layers only transform bytes in
// memory (see socket), so a batch takes one system call, and waiting and pacing work as they do
// without layers.
type layeredWire struct {
	wire   // below the layers
	top    net.Conn
	socket *socket
	flush  func() // makes the Driver write the bytes that the layers have queued

	// Only the connection's reader uses these fields.
	received input // the memory of socket.unread
	starved  bool  // the layers need more bytes
	readErr  error // the error that the layers have returned; it is final
	tls      []tlsInput

	readAt  atomic.Int64 // when bytes last arrived, by clock.Now
	sending records      // the records being written; only the writer uses them
}

// stageSize is how many bytes are handed to the layers at a time: four full TLS records.
const stageSize = 64 << 10

func newLayeredWire(top net.Conn, s *socket, h *buffers.Holder, flush func()) *layeredWire {
	s.holder = h
	s.attached.Store(true)
	return &layeredWire{wire: newWire(s.Conn), top: top, socket: s, flush: flush, received: input{holder: h}, tls: tlsInputs(top)}
}

func (w *layeredWire) read(in *input, wait bool) error {
	for w.readErr == nil {
		received := w.starved
		if received {
			if err := w.receive(in, wait); err != nil {
				return err
			}
		}
		n := w.decode(in)
		if backlog, _ := w.socket.ControlBacklog(); backlog > maxControl {
			w.readErr = errControlFlood
		} else if backlog > 0 && w.readErr == nil { // close sends a fatal alert
			w.flush()
		}
		if n > 0 {
			return nil
		}
		if received && !wait && w.readErr == nil {
			return errNoInput // a flood of pongs or empty records must not hold an event loop
		}
	}
	return w.readErr
}

func (w *layeredWire) drained() bool { return w.starved && w.readErr == nil && w.wire.drained() }

// receive reads as many bytes from the socket as a plain read into in would.
func (w *layeredWire) receive(in *input, wait bool) error {
	if wait || !in.worthFilling() {
		in.rest(in.need)
	}
	r := &w.received
	r.size = in.size
	if err := w.wire.read(r, wait); err != nil {
		in.rest(in.need)
		return err
	}
	in.size = r.size
	w.socket.unread = r.chunk.Bytes()[r.start:r.end]
	w.starved = false
	w.readAt.Store(clock.Now())
	return nil
}

// worthFilling reports whether the next bytes should go into the current chunk. They should if reads
// have grown and messages pin the chunk: in partly filled chunks, the messages would occupy several
// times their size. A streamWire always blocks, and then keeps the chunk while the peer is idle. So
// the connection must also have enough memory quota that its read buffers cannot throttle the peer.
func (in *input) worthFilling() bool {
	return in.size > minRead && in.chunk != nil && !in.chunk.Sole() && in.holder.Room() >= 8*maxRead
}

// decode reads from the layers until they have nothing left or in is full.
func (w *layeredWire) decode(in *input) (total int) {
	need := in.need
	if !in.worthFilling() { // otherwise, the bytes that do not fit stay in the layers for the next read
		need = max(need, min(in.end-in.start+len(w.socket.unread), maxRead))
	}
	in.room(need)
	for len(in.free()) > 0 && w.readErr == nil {
		n, err := w.top.Read(in.free())
		in.end += n
		total += n
		if err == errWouldBlock {
			w.socket.unread = nil
			w.starved = true
			w.received.drop()
			for i := range w.tls {
				w.tls[i].trim(w.socket.holder)
			}
			break
		}
		w.readErr = err
	}
	return total
}

func (w *layeredWire) lastRead() int64 { return w.readAt.Load() }

func (w *layeredWire) buffered() bool {
	n, _ := w.socket.ControlBacklog()
	return n > 0
}

func (w *layeredWire) tryWrite(vec [][]byte) (rest [][]byte, err error) {
	size := 0
	for _, b := range vec {
		size += len(b)
	}
	w.socket.beginBatch(size)
	if err := w.encode(vec, size); err != nil {
		w.socket.beginBatch(0)
		return nil, err // the queue may end in an alert, which close sends
	}
	w.socket.endBatch(&w.sending)
	if rest, err = w.wire.tryWrite(w.sending.vec); rest == nil || err != nil {
		w.sending.release()
	}
	return rest, err
}

// encode writes size bytes to the layers. Each write ends a record, so entries are joined first.
func (w *layeredWire) encode(vec [][]byte, size int) (err error) {
	if len(vec) == 1 {
		_, err = w.top.Write(vec[0])
		return err
	}
	chunk := buffers.GetChunk(nil, min(size, stageSize))
	defer chunk.Release(1)
	stage := chunk.Bytes()
	used := 0
	for _, b := range vec {
		for len(b) > 0 && err == nil {
			n := copy(stage[used:], b)
			b = b[n:]
			used = used + n
			size = size - n
			if used == len(stage) || size == 0 {
				_, err = w.top.Write(stage[:used])
				used = 0
			}
		}
	}
	return err
}

func (w *layeredWire) write(rest [][]byte) error {
	defer w.sending.release()
	return w.wire.write(rest)
}

func (w *layeredWire) closeWrite() {
	_ = closeWrite(w.top)
	w.flush()
}

func (w *layeredWire) close() {
	w.socket.detach(&w.sending)
	w.received.drop()
	if q := sendQueueOf(w.socket.Conn); q != nil {
		q.SetLowWater(0) // make room for the closing records
	}
	if last := net.Buffers(w.sending.vec); len(last) > 0 {
		_ = w.socket.SetWriteDeadline(time.Now().Add(CloseTimeout))
		if _, err := last.WriteTo(w.socket.Conn); err != nil {
			w.abort()
		}
	}
	w.sending.release()
	_ = w.top.Close()
}
