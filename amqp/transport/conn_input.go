package transport

import (
	"bytes"
	"encoding/binary"
	"errors"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/buffers"
)

// Consume handles the complete protocol headers and frames in bytes [from, to)
// of chunk and returns where it stopped: at the start of an incomplete one, or
// at to. The payload of transfers is kept by reference, so the bytes handled
// must not be written again. While a step of SASL is pending it handles nothing.
//
// Errors of the peer are answered on the wire and not returned; after one that
// ends the connection, Closing or Ended is true.
func (c *Conn) Consume(chunk *buffers.Chunk, from, to int) int {
	defer c.endConsume(chunk)
	c.ping.read(c.Now, to-from)
	b := chunk.Bytes()
	for from < to && c.state != stateEnd && c.state != statePending {
		if c.state == stateHeader {
			if to-from < 8 {
				if !plausibleHeader(b[from:to]) {
					c.handleHeader(b[from:to])
				}
				break
			}
			c.handleHeader(b[from : from+8])
			from += 8
			continue
		}
		if to-from < frames.HeaderSize {
			break
		}
		size := binary.BigEndian.Uint32(b[from:])
		if size > c.frameLimit() {
			if c.state == stateSASL && b[from+5] == byte(frames.TypeSASL) {
				c.FramesIn++ // a real client, whose failure is worth logging
				c.fail(connErrorf(amqp.CondFramingError, "the router received a SASL frame of %d bytes, but accepts at most %d; use a shorter token or password", size, c.frameLimit()))
				return to
			}
			c.fail(connErrorf(amqp.CondFramingError, "the router received a frame of %d bytes, but its max-frame-size is %d", size, c.frameLimit()))
			return to
		}
		h, err := frames.ParseHeader(b[from:to])
		if err != nil {
			c.fail(invalidFrame(err))
			return to
		}
		if to-from < int(size) {
			break
		}
		body := from + int(h.DataOffset)*4
		end := from + int(size)
		c.FramesIn++
		if c.cfg.Trace != nil && body < end {
			c.cfg.Trace(false, h.Channel, b[body:end])
		}
		if err := c.handleFrame(h, chunk, body, end); err != nil {
			c.fail(err)
		}
		from = end
		if e := c.whole; e != nil {
			c.whole = nil
			if c.cfg.Trace == nil && h.DataOffset == frames.HeaderSize/4 {
				from = c.join(e, binary.BigEndian.Uint32(b[end-int(size)+4:]), chunk, from, to)
			}
		}
	}
	if c.state == stateEnd {
		return to
	}
	return from
}

// retainStep is the number of references to a Chunk that are taken at once.
const retainStep = 64

// retain takes a reference to the Chunk that is being consumed.
func (c *Conn) retain(chunk *buffers.Chunk) {
	if c.spareRefs == 0 {
		chunk.Retain(retainStep)
		c.spareRefs = retainStep
	}
	c.spareRefs--
}

func (c *Conn) endConsume(chunk *buffers.Chunk) {
	if c.spareRefs > 0 {
		chunk.Release(c.spareRefs)
		c.spareRefs = 0
	}
	c.EndBatch()
}

// Need is the size of the frame that starts with b, as far as b tells: how much
// memory the rest of it will take.
func (c *Conn) Need(b []byte) int {
	if len(b) < 4 || c.state == stateHeader || c.state == statePending {
		return frames.HeaderSize
	}
	return int(min(binary.BigEndian.Uint32(b), c.frameLimit()))
}

func (c *Conn) frameLimit() uint32 {
	if c.state == stateSASL {
		return max(maxEarlyFrame, c.cfg.MaxSASLFrame)
	}
	if c.cfg.AutoFrameSize {
		return max(c.cfg.MaxFrameSize, defaultFrameBytes)
	}
	return c.cfg.MaxFrameSize
}

func (c *Conn) handleFrame(h frames.Header, chunk *buffers.Chunk, body, end int) error {
	b := chunk.Bytes()[body:end:end]
	if c.state == stateSASL {
		return c.guardLogin(func() error { return c.handleSASLFrame(h, b) })
	}
	if h.Type != frames.TypeAMQP {
		return connErrorf(amqp.CondFramingError, "the router received a frame that is not an AMQP frame: its type is %d", h.Type)
	}
	if len(b) == 0 {
		return nil // a heartbeat
	}
	if c.state == stateOpened {
		if payload, ok := c.pattern.Match(b, &c.transfer); ok {
			return c.handleTransfer(h.Channel, chunk, end-len(payload), end)
		}
	}
	code, _, err := frames.PeekPerformative(b)
	if err != nil {
		return invalidFrame(err)
	}
	switch c.state {
	case stateOpenWait:
		if code != frames.PerformativeOpen {
			return connErrorf(amqp.CondNotAllowed, "the first frame must be open, but is %v", code)
		}
		return c.handleOpen(b)
	case stateCloseSent:
		// §2.4.6 DISCARDING: only the close matters.
		if code == frames.PerformativeClose {
			c.peerClosed = true
			c.finish(nil)
		}
		return nil
	}
	switch code {
	case frames.PerformativeTransfer:
		payload, err := c.transfer.Decode(b)
		if err != nil {
			return invalidFrame(err)
		}
		c.pattern.Learn(b, payload, &c.transfer)
		return c.handleTransfer(h.Channel, chunk, end-len(payload), end)
	case frames.PerformativeDisposition:
		if _, err := c.dispo.Decode(b); err != nil {
			return invalidFrame(err)
		}
		s := c.session(h.Channel)
		if s == nil {
			return c.noSession(h.Channel, code)
		}
		return s.contain(s.handleDisposition(&c.dispo))
	case frames.PerformativeFlow:
		if _, err := c.flow.Decode(b); err != nil {
			return invalidFrame(err)
		}
		s := c.session(h.Channel)
		if s == nil {
			return c.noSession(h.Channel, code)
		}
		return s.contain(s.handleFlow(&c.flow))
	case frames.PerformativeOpen:
		return connErrorf(amqp.CondIllegalState, "the router received a second open frame")
	case frames.PerformativeClose:
		var f frames.Close
		if _, err := f.Decode(b); err != nil {
			return invalidFrame(err)
		}
		c.handleClose(&f)
		return nil
	case frames.PerformativeBegin:
		var f frames.Begin
		if _, err := f.Decode(b); err != nil {
			return invalidFrame(err)
		}
		return c.handleBegin(h.Channel, &f)
	}
	s := c.session(h.Channel)
	if s == nil {
		return c.noSession(h.Channel, code)
	}
	switch code {
	case frames.PerformativeAttach:
		var f frames.Attach
		_, err := f.Decode(b)
		if err != nil && !f.Identify(b) {
			return invalidFrame(err)
		}
		return s.contain(s.handleAttach(&f, len(b), err))
	case frames.PerformativeDetach:
		var f frames.Detach
		if _, err := f.Decode(b); err != nil {
			return invalidFrame(err)
		}
		return s.contain(s.handleDetach(&f))
	case frames.PerformativeEnd:
		var f frames.End
		if _, err := f.Decode(b); err != nil {
			return invalidFrame(err)
		}
		s.handleEnd(&f)
		return nil
	}
	return connErrorf(amqp.CondNotAllowed, "the router received the frame %v after the login", code)
}

// handleTransfer handles c.transfer, whose payload is at [from, to) of the chunk.
func (c *Conn) handleTransfer(channel uint16, chunk *buffers.Chunk, from, to int) error {
	s := c.session(channel)
	if s == nil {
		return c.noSession(channel, frames.PerformativeTransfer)
	}
	return s.contain(s.handleTransfer(&c.transfer, chunk, from, to))
}

func (c *Conn) session(channel uint16) *Session { return c.byRemote.get(uint32(channel)) }

func (c *Conn) noSession(channel uint16, code frames.Performative) error {
	return connErrorf(amqp.CondNotAllowed, "the router received the frame %v for a session that has not begun: channel %d", code, channel)
}

// invalidFrame makes the error of a frame that could not be decoded one that ends the
// connection: the frame says nothing reliable about what it belonged to.
func invalidFrame(err error) *ConnError {
	e := toConnError(err).Wire
	return &ConnError{amqp.Errorf(e.Condition, "the router received an invalid frame: %s", e.Description)}
}

// toConnError makes any error one that ends the connection.
func toConnError(err error) *ConnError {
	var ce *ConnError
	if errors.As(err, &ce) {
		return ce
	}
	var ae *amqp.Error
	if errors.As(err, &ae) {
		return &ConnError{ae}
	}
	return &ConnError{amqp.Errorf(amqp.CondInternalError, "%v", err)}
}

func plausibleHeader(b []byte) bool {
	return bytes.HasPrefix([]byte("AMQP"), b[:min(len(b), 4)])
}
