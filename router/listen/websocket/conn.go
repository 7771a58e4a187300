package websocket

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/coder/websocket"

	"sluice/buffers"
	"sluice/router/base/lock"
)

// A Conn is the byte stream of a WebSocket. Like those of any net.Conn, its
// methods may be called by one who reads, one who writes and others at the same
// time. The caller of Accept calls Finish at the end.
type Conn struct {
	net.Conn            // the socket; each frame is one write, so frames cannot interleave
	queue    writeQueue // nil if no layer below has one
	in       *reader

	mu      lock.Mutex[Conn] // guards the fields below
	reading bool
	writing int
	end     *ending   // of the client's stream
	closed  bool      // nothing more is read or written
	closeBy time.Time // when the answer to our close frame is due; zero until that is sent
}

var _ interface {
	CloseWrite() error
	NetConn() net.Conn
} = (*Conn)(nil)

// A reader is the state that belongs to whoever reads.
type reader struct {
	decoder
	early []byte // received along with the HTTP request
}

// A writeQueue is the layer that driver.WrapSocket adds. While it queues writes, they do not block.
type writeQueue interface {
	ControlBacklog() (n int, queued bool)
}

func newConn(socket net.Conn, early []byte) *Conn {
	c := &Conn{Conn: socket}
	c.in = &reader{decoder{onPing: c.ping}, early}
	for {
		c.queue, _ = socket.(writeQueue)
		upper, layered := socket.(interface{ NetConn() net.Conn })
		if c.queue != nil || !layered {
			return c
		}
		socket = upper.NetConn()
	}
}

func (c *Conn) backlog() (n int, queued bool) {
	if c.queue == nil {
		return 0, false
	}
	return c.queue.ControlBacklog()
}

// Read reads what is there of the client's messages, or waits for some. It
// returns io.EOF when the client has closed the WebSocket. It can be resumed after a timeout.
func (c *Conn) Read(p []byte) (n int, err error) {
	if err := c.beginRead(); err != nil {
		return 0, err
	}
	for n == 0 && err == nil && c.in.end == nil && len(p) > 0 {
		n, err = c.readSome(p)
	}
	c.endRead()
	if n > 0 || c.in.end == nil {
		return n, err
	}
	// A driver reads ahead, and has yet to answer the data that came before the close.
	if _, queued := c.backlog(); !queued {
		_ = c.CloseWrite()
	}
	return 0, c.in.end.err
}

// readSome reads the socket once, and decodes in place.
func (c *Conn) readSome(p []byte) (n int, err error) {
	if c.in.early == nil {
		n, err = c.Conn.Read(p)
	} else if n = copy(p, c.in.early); n < len(c.in.early) {
		c.in.early = c.in.early[n:]
	} else {
		c.in.early = nil
	}
	return c.in.decode(p[:n]), err
}

func (c *Conn) beginRead() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	c.reading = true
	return nil
}

func (c *Conn) endRead() {
	c.mu.Lock()
	c.reading, c.end = false, c.in.end
	c.mu.Unlock()
}

// Write sends p as one binary message.
func (c *Conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	if c.closed || !c.closeBy.IsZero() {
		c.mu.Unlock()
		return 0, net.ErrClosed
	}
	c.writing++
	c.mu.Unlock()
	err := c.writeFrame(opBinary, p)
	c.mu.Lock()
	c.writing--
	c.mu.Unlock()
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func (c *Conn) writeFrame(opcode byte, payload []byte) error {
	chunk := buffers.GetChunk(nil, maxHeader+len(payload))
	defer chunk.Release(1)
	encode := appendFrame
	if c.in.client {
		encode = appendMaskedFrame
	}
	_, err := c.Conn.Write(encode(chunk.Bytes()[:0], opcode, payload))
	return err
}

// ping answers a ping, unless the client does not read: it must neither block the reader nor be
// cut off for that.
func (c *Conn) ping(payload []byte) {
	backlog, queued := c.backlog()
	c.mu.Lock()
	answer := c.closeBy.IsZero() && backlog < maxPongBacklog && (queued || c.writing == 0)
	c.mu.Unlock()
	if answer {
		_ = c.writeFrame(opPong, payload) // the next read or write fails too
	}
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.Conn.SetReadDeadline(t) }

// SetDeadline implements net.Conn. Writes have none: who waits for one closes.
func (c *Conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// CloseWrite tells the client that nothing more comes, with a close frame. It
// takes closeTime at most. Read returns io.EOF when the client has answered.
func (c *Conn) CloseWrite() error {
	_, err := c.sendClose()
	return err
}

// sendClose sends the close frame once, and returns when the answer is due.
func (c *Conn) sendClose() (time.Time, error) {
	c.mu.Lock()
	sent := !c.closeBy.IsZero()
	if !sent {
		c.closeBy = time.Now().Add(closeTime)
	}
	deadline, end := c.closeBy, c.end
	c.mu.Unlock()
	if sent {
		return deadline, nil
	}
	if end == nil {
		end = &ending{code: websocket.StatusNormalClosure}
	}
	_ = c.SetWriteDeadline(deadline)
	return deadline, c.writeFrame(opClose, end.payload())
}

// Close ends the connection, and never waits: at once where somebody reads or
// writes, who then gets an error, and otherwise with Finish, in good order.
func (c *Conn) Close() error {
	c.mu.Lock()
	abort := (c.reading || c.writing > 0) && !c.closed
	c.closed = true
	c.mu.Unlock()
	if abort {
		return c.drop()
	}
	return nil
}

// drop closes the socket without a word; TLS would want to say one.
func (c *Conn) drop() error {
	if t, ok := c.Conn.(*tls.Conn); ok {
		return t.NetConn().Close()
	}
	return c.Conn.Close()
}

// NetConn returns the socket.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// Finish closes the WebSocket, if that has not been done: it sends a close frame
// and waits for the client's, closeTime at most. Nobody may read or write any
// more.
func (c *Conn) Finish() {
	c.mu.Lock()
	busy := c.reading
	c.closed = true
	c.mu.Unlock()
	deadline, err := c.sendClose()
	if busy || err != nil {
		_ = c.drop()
		return
	}
	err = c.SetReadDeadline(deadline)
	for discard := make([]byte, readBuffer); err == nil && !c.in.done; {
		_, err = c.readSome(discard)
	}
	c.Conn.Close()
}
