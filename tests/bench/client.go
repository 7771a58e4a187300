package main

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"
)

// A client is one connection of a workload, in AMQP or the NATS protocol. It is
// safe for concurrent use. Errors are recorded in the tally; after one, no
// method blocks.
type client interface {
	subscribe(addresses []string)
	subscribeReplies() (address string)
	openSender(address string) // "" opens an anonymous link
	awaitCredit()
	send(m message) // buffered until flush, or until pending input is handled
	flush()
}

type clientOptions struct {
	tally      *tally
	tls        *tls.Config // nil for plain TCP
	readBuffer int         // bytes; must hold the largest frame
	presettled bool
	rabbitMQ   bool
	competing  bool // receivers of one address share its messages
	responder  bool // onMessage needs replyTo
	// onMessage runs on the reading goroutine and borrows payload.
	onMessage func(c client, payload []byte, replyTo string)
}

// A clientConn is the output buffer and error state that both protocols share.
type clientConn struct {
	clientOptions
	conn net.Conn

	mu        sync.Mutex // also guards the client that embeds it
	changed   sync.Cond
	out       []byte
	lastWrite time.Time
	failed    bool
}

func (c *clientConn) init(conn net.Conn, o clientOptions) {
	if o.tls != nil {
		conn = tls.Client(conn, o.tls)
	}
	c.clientOptions, c.conn, c.changed.L = o, conn, &c.mu
}

func (c *clientConn) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushLocked()
}

func (c *clientConn) flushLocked() {
	if len(c.out) == 0 {
		return
	}
	if _, err := c.conn.Write(c.out); err != nil {
		c.failLocked(err)
	}
	c.out, c.lastWrite = c.out[:0], time.Now()
}

func (c *clientConn) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failLocked(err)
}

func (c *clientConn) failLocked(err error) {
	c.tally.fail(err)
	c.failed = true
	c.changed.Broadcast()
}

// awaitLocked waits for a condition, flushing first if it has to block.
func (c *clientConn) awaitLocked(done func() bool) {
	for !done() {
		if c.flushLocked(); c.failed {
			return
		}
		c.changed.Wait()
	}
}

// A delayedConn simulates a round-trip time for protocol-level flow control by
// delaying its input. TCP's own windows are unaffected.
type delayedConn struct {
	net.Conn
	input *io.PipeReader
}

func delayInput(conn net.Conn, delay time.Duration) net.Conn {
	type packet struct {
		data []byte
		err  error
		due  time.Time
	}
	inFlight := make(chan packet, 4096)
	r, w := io.Pipe()
	go func() {
		defer close(inFlight)
		b := make([]byte, smallRead)
		for {
			n, err := conn.Read(b)
			inFlight <- packet{bytes.Clone(b[:n]), err, time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()
	go func() {
		for p := range inFlight {
			time.Sleep(time.Until(p.due))
			if len(p.data) > 0 {
				_, _ = w.Write(p.data) // fails only after Close
			}
			if p.err != nil {
				w.CloseWithError(p.err)
			}
		}
	}()
	return &delayedConn{conn, r}
}

func (c *delayedConn) Read(b []byte) (int, error) { return c.input.Read(b) }

func (c *delayedConn) Close() error {
	_ = c.input.Close()
	return c.Conn.Close()
}
