package main

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
)

// A natsClient speaks Core NATS, which has neither credit nor acknowledgements.
type natsClient struct {
	clientConn
	subscriptions int
	pendingPings  int
	headers       []byte // scratch
	// onAnswer is given each message without headers, which is an answer of JetStream. It is nil for Core NATS.
	onAnswer func(body []byte) error
}

func newNATSClient(conn net.Conn, o clientOptions) (client, error) {
	c := new(natsClient)
	return c, c.connect(conn, o)
}

func (c *natsClient) connect(conn net.Conn, o clientOptions) error {
	// The server sends INFO before the TLS handshake.
	if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
		return err
	}
	c.init(conn, o)
	c.out = []byte(`CONNECT {"verbose":false,"pedantic":false,"headers":true,"protocol":1}` + "\r\n")
	go func() { c.fail(c.read()) }()
	c.subscribe(nil)
	return nil
}

// subscribe returns once the server has processed everything sent so far.
func (c *natsClient) subscribe(subjects []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, subject := range subjects {
		if c.competing {
			subject += " workers" // queue group
		}
		c.subscriptions++
		c.out = fmt.Appendf(c.out, "SUB %s %d\r\n", subject, c.subscriptions)
	}
	c.out = append(c.out, "PING\r\n"...)
	c.pendingPings++
	c.awaitLocked(func() bool { return c.pendingPings == 0 })
}

func (c *natsClient) subscribeReplies() string {
	inbox := fmt.Sprintf("_INBOX.%x", rand.Uint64())
	c.subscribe([]string{inbox})
	return inbox
}

func (c *natsClient) openSender(string) {}
func (c *natsClient) awaitCredit()      {}

func (c *natsClient) send(m message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.headers = m.appendNATSHeaders(c.headers[:0])
	b := append(append(c.out, "HPUB "...), m.to...)
	if m.replyTo != "" {
		b = append(append(b, ' '), m.replyTo...)
	}
	b = strconv.AppendInt(append(b, ' '), int64(len(c.headers)), 10)
	b = strconv.AppendInt(append(b, ' '), int64(len(c.headers)+m.bodySize()), 10)
	b = append(append(b, "\r\n"...), c.headers...)
	c.out = append(m.appendBody(b), "\r\n"...)
}

func (c *natsClient) read() error {
	r := bufio.NewReaderSize(c.conn, c.readBuffer)
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return err
		}
		op, args, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		switch string(op) {
		case "HMSG", "MSG":
			if err := c.deliver(r, strings.Fields(string(args)), op[0] == 'H'); err != nil {
				return err
			}
		case "PING":
			c.mu.Lock()
			c.out = append(c.out, "PONG\r\n"...)
			c.mu.Unlock()
		case "PONG":
			c.mu.Lock()
			c.pendingPings--
			c.changed.Broadcast()
			c.mu.Unlock()
		case "-ERR":
			return fmt.Errorf("server error: %s", args)
		}
		if r.Buffered() == 0 {
			c.flush()
		}
	}
}

// deliver reads the payload of "HMSG subject sid [reply-to] header-size size", or of "MSG subject sid size".
func (c *natsClient) deliver(r *bufio.Reader, args []string, hasHeaders bool) error {
	if len(args) < 3 || (!hasHeaders && c.onAnswer == nil) {
		return fmt.Errorf("unexpected message %q", args)
	}
	size, err := strconv.ParseUint(args[len(args)-1], 10, 24)
	if err != nil {
		return err
	}
	payload, err := r.Peek(int(size) + len("\r\n"))
	if err != nil {
		return err
	}
	var replyTo string
	if len(args) == 5 {
		replyTo = args[2]
	}
	if hasHeaders {
		c.onMessage(c, payload[:size], replyTo)
	} else if err := c.onAnswer(payload[:size]); err != nil {
		return err
	}
	_, err = r.Discard(len(payload))
	return err
}
