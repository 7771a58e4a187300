package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

// An Inbox decodes the messages of a connection that has exactly one receiver.
//
// go-amqp closes the link on valid messages that it cannot decode, such as those with a char or a decimal.
// The Inbox therefore takes the payload out of each transfer, and leaves only credit and settlement to go-amqp.
//
// go-amqp also does not count an aborted delivery, and so loses one credit for each abort. The Inbox therefore passes
// go-amqp an empty, settled message instead, which Receive skips.
type Inbox struct {
	MaxMessageSize int    // a larger message ends the connection; 0: no limit
	OnAbort        func() // called by Receive for each aborted delivery; may be nil

	mu         sync.Mutex // guards deliveries and attach
	deliveries []delivery // complete or aborted, in order of arrival; bounded by the receiver's credit
	attach     *frames.Attach
}

type delivery struct {
	payload []byte
	aborted bool
}

// Attach returns the peer's latest attach, whose capabilities go-amqp does not expose.
func (in *Inbox) Attach() *frames.Attach {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.attach
}

func (in *Inbox) noteAttach(body []byte) {
	attach := new(frames.Attach)
	_, _ = attach.Decode(bytes.Clone(body)) // go-amqp decides whether it is acceptable
	in.mu.Lock()
	defer in.mu.Unlock()
	in.attach = attach
}

// Receive replaces receiver.Receive. Values that go-amqp cannot represent arrive as text.
// The credit that an aborted delivery has used is issued again.
func (in *Inbox) Receive(ctx context.Context, receiver *goamqp.Receiver) (*goamqp.Message, error) {
	r, err := in.ReceiveAny(ctx, receiver)
	return r.Message, cmp.Or(err, r.Undecodable())
}

// ReceiveAny is like Receive, but includes the encoded message, and also returns a message that cannot be decoded.
func (in *Inbox) ReceiveAny(ctx context.Context, receiver *goamqp.Receiver) (Received, error) {
	for {
		m, err := receiver.Receive(ctx, nil)
		if err != nil {
			return Received{}, err
		}
		if d := in.pop(); !d.aborted {
			return decoded(m, d.payload), nil
		}
		_ = receiver.IssueCredit(1) // fails if go-amqp manages the credit, in which case go-amqp replenishes it
		if in.OnAbort != nil {
			in.OnAbort()
		}
	}
}

func (in *Inbox) push(d delivery) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.deliveries = append(in.deliveries, d)
}

func (in *Inbox) pop() delivery {
	in.mu.Lock()
	defer in.mu.Unlock()
	d := in.deliveries[0]
	in.deliveries[0], in.deliveries = delivery{}, in.deliveries[1:]
	return d
}

// Received is a message together with its encoding.
type Received struct {
	*goamqp.Message
	Payload     []byte
	DecodeError error // if not nil, Message can be settled, but has at most the sections up to the properties
}

// Decode returns an encoded message as ReceiveAny would have returned it. The result cannot be settled.
func Decode(payload []byte) Received { return decoded(new(goamqp.Message), payload) }

func decoded(m *goamqp.Message, payload []byte) Received {
	err := decodeMessage(m, payload)
	if err != nil {
		envelope, _ := messaging.Scan(payload, messaging.SectionProperties)
		_ = decodeMessage(m, payload[:envelope.Rest]) // a failure leaves m empty
	}
	return Received{Message: m, Payload: payload, DecodeError: err}
}

// Undecodable returns an error that wraps ErrUndecodable, or nil if the message has been decoded.
func (r Received) Undecodable() error {
	if r.DecodeError == nil {
		return nil
	}
	return fmt.Errorf("%w, so it was not accepted: %w", ErrUndecodable, r.DecodeError)
}

// ErrUndecodable is an error of Receive that leaves the link attached.
var ErrUndecodable = errors.New("a message cannot be decoded")

// intercept wraps a connection whose next input is the AMQP protocol header. A nil Inbox returns c.
func (in *Inbox) intercept(c net.Conn) net.Conn {
	if in == nil {
		return c
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.deliveries, in.attach = nil, nil // discard the state of an earlier connection
	return &inboxConn{Conn: c, inbox: in, source: bufio.NewReaderSize(c, 64<<10)}
}

// An inboxConn passes every incoming frame on to go-amqp. It removes the payload from transfers, and gives it to the Inbox.
type inboxConn struct {
	net.Conn
	inbox   *Inbox
	source  *bufio.Reader
	started bool         // the protocol header has been read
	frame   bytes.Buffer // the rest of the current frame
	partial []byte       // the message that is arriving
}

func (c *inboxConn) Read(p []byte) (int, error) {
	if c.frame.Len() == 0 {
		if err := c.readFrame(); err != nil {
			c.frame.Reset()
			return 0, err
		}
	}
	return c.frame.Read(p)
}

func (c *inboxConn) readFrame() error {
	if !c.started {
		c.started = true
		_, err := io.CopyN(&c.frame, c.source, frames.ProtocolHeaderSize)
		return err
	}
	b, err := c.source.Peek(frames.HeaderSize)
	if err != nil {
		return err
	}
	header, err := frames.ParseHeader(b)
	if err != nil {
		return err
	}
	if _, err := io.CopyN(&c.frame, c.source, int64(header.Size)); err != nil {
		return err
	}
	body := c.frame.Bytes()[header.BodyOffset():]
	if len(body) == 0 { // heartbeat
		return nil
	}
	code, _, err := frames.PeekPerformative(body)
	if code == encoding.DescAttach {
		c.inbox.noteAttach(body)
	}
	if err != nil || code != encoding.DescTransfer {
		return err
	}
	var transfer frames.Transfer
	payload, err := transfer.Decode(body)
	if err != nil {
		return err
	}
	if transfer.Aborted {
		c.abort(header.Channel, transfer)
		return nil
	}
	if limit := c.inbox.MaxMessageSize; limit > 0 && len(c.partial)+len(payload) > limit {
		return fmt.Errorf("a message is larger than the limit of %d bytes", limit)
	}
	c.partial = append(c.partial, payload...)
	if !transfer.More {
		c.inbox.push(delivery{payload: c.partial})
		c.partial = nil
	}
	c.frame.Truncate(c.frame.Len() - len(payload))
	binary.BigEndian.PutUint32(c.frame.Bytes(), uint32(c.frame.Len()))
	return nil
}

// abort discards the arriving message, and replaces the current frame with one that completes and settles it.
func (c *inboxConn) abort(channel uint16, t frames.Transfer) {
	c.partial = nil
	c.inbox.push(delivery{aborted: true})
	t.Aborted = false
	t.More = false
	t.Settled = true
	last := frames.AppendTransferFrame(nil, channel, &t, 0) // t borrows from the current frame
	c.frame.Reset()
	c.frame.Write(last)
}
