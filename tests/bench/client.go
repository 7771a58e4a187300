package main

import (
	"crypto/tls"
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
	durable    bool // each receiving link is a durable subscription
	prefetch   int  // the credit of a receiving link; 0 for receiverCredit
	stored     bool // messages are durable
	window     int  // the most unacknowledged messages; 0 for no limit
	responder  bool // onMessage needs replyTo
	// edgeID, if set, makes the connection the uplink of an edge router with that id.
	edgeID string
	// tenant, if not nil, names the tenant that a receiving link selects.
	tenant func(link uint32) string
	// orOwner makes the link also select the messages whose owner is that tenant.
	orOwner bool
	// onMessage runs on the reading goroutine and borrows payload.
	onMessage func(c client, payload []byte, replyTo string)
}

// A clientConn is the output buffer and error state that both protocols share.
type clientConn struct {
	clientOptions
	conn net.Conn

	mu        sync.Mutex // guards the fields below, and the state of the client that embeds this struct
	changed   sync.Cond
	out       []byte
	lastWrite time.Time
	failed    bool

	unacknowledged int // messages sent, other than probes
}

func (c *clientConn) init(conn net.Conn, o clientOptions) {
	if o.tls != nil {
		conn = tls.Client(conn, o.tls)
	}
	c.clientOptions, c.conn, c.changed.L = o, conn, &c.mu
}

func (c *clientConn) isWindowOpenLocked() bool { return c.window == 0 || c.unacknowledged < c.window }

// acknowledgeLocked counts messages that the server has accepted.
func (c *clientConn) acknowledgeLocked(n int) {
	c.unacknowledged -= n
	c.tally.accepted.Add(int64(n))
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
