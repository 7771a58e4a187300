package websocket

import (
	"crypto/rand"
	endian "encoding/binary"
	"io"
	"math/bits"
	"slices"
	"unicode/utf8"

	"github.com/coder/websocket"

	"sluice/amqp"
)

// The frame format of RFC 6455 §5.2.
const (
	opContinuation = 0x0
	opText         = 0x1
	opBinary       = 0x2
	opClose        = 0x8
	opPing         = 0x9
	opPong         = 0xa

	finBit       = 0x80
	reservedBits = 0x70
	opcodeBits   = 0x0f
	maskBit      = 0x80

	length16 = 126
	length64 = 127

	maxHeader         = 14
	maxControlPayload = 125
)

// appendFrame appends a server's frame.
func appendFrame(b []byte, opcode byte, payload []byte) []byte {
	return append(appendHeader(b, opcode, 0, len(payload)), payload...)
}

func appendHeader(b []byte, opcode, mask byte, n int) []byte {
	b = append(b, finBit|opcode)
	switch {
	case n < length16:
		b = append(b, mask|byte(n))
	case n <= 0xffff:
		b = endian.BigEndian.AppendUint16(append(b, mask|length16), uint16(n))
	default:
		b = endian.BigEndian.AppendUint64(append(b, mask|length64), uint64(n))
	}
	return b
}

// appendMaskedFrame appends a client's frame.
func appendMaskedFrame(b []byte, opcode byte, payload []byte) []byte {
	b = append(appendHeader(b, opcode, maskBit, len(payload)), 0, 0, 0, 0)
	n := len(b)
	_, _ = rand.Read(b[n-4:]) // it never fails
	b = slices.Grow(b, len(payload))[:n+len(payload)]
	unmask(b[n:], payload, endian.LittleEndian.Uint32(b[n-4:]))
	return b
}

// An ending says why a peer's stream has ended, and has the code and reason of the close frame that answers it.
type ending struct {
	err    error
	code   websocket.StatusCode
	reason string
}

// payload returns the payload of the close frame.
func (e *ending) payload() []byte {
	if e.code == websocket.StatusNoStatusRcvd {
		return nil
	}
	return append(endian.BigEndian.AppendUint16(nil, uint16(e.code)), e.reason...)
}

// A decoder turns a peer's frames into a byte stream. Its input may be split anywhere.
type decoder struct {
	onPing func(payload []byte)
	client bool // this end is the client, so it receives unmasked frames

	header     [maxHeader]byte
	headerLen  int    // bytes received of the next header
	remaining  uint64 // payload bytes of the current frame
	key        uint32 // masking key, rotated to the next byte
	control    []byte // payload of the current control frame
	fragmented bool   // a continuation frame is due

	end  *ending // once set, data is discarded
	done bool    // no frame can follow
}

// decode decodes the frames in b in place: it moves their data bytes to the start of b, and returns how many there are.
func (d *decoder) decode(b []byte) (n int) {
	for rest := b; len(rest) > 0 && !d.done; {
		if d.remaining == 0 {
			k := copy(d.header[d.headerLen:d.headerSize()], rest)
			rest = rest[k:]
			d.headerLen += k
			if d.headerLen == 2 {
				d.checkHeader()
			}
			if d.headerLen < d.headerSize() || !d.beginPayload() {
				continue
			}
		}
		k := int(min(d.remaining, uint64(len(rest))))
		d.key = unmask(b[n:n+k], rest[:k], d.key)
		rest = rest[k:]
		d.remaining = d.remaining - uint64(k)
		if opcode := d.header[0] & opcodeBits; opcode >= opClose {
			d.control = append(d.control, b[n:n+k]...)
			if d.remaining == 0 {
				d.handleControl(opcode, d.control)
				d.control = nil
			}
		} else if d.end == nil {
			n += k
		}
	}
	return n
}

// headerSize returns the size of the next header, as far as it is known.
func (d *decoder) headerSize() int {
	key := 4
	if d.client {
		key = 0
	}
	switch length := d.header[1] &^ maskBit; {
	case d.headerLen < 2:
		return 2
	case length == length16:
		return 4 + key
	case length == length64:
		return 10 + key
	}
	return 2 + key
}

// checkHeader validates the first two bytes of a frame.
func (d *decoder) checkHeader() {
	switch opcode, fin := d.header[0]&opcodeBits, d.header[0]&finBit != 0; {
	case d.header[0]&reservedBits != 0:
		d.fail("reserved bits are set, but no extension was negotiated")
	case d.client && d.header[1]&maskBit != 0:
		d.fail("it is masked")
	case !d.client && d.header[1]&maskBit == 0:
		d.fail("it is not masked")
	case opcode > opPong, opcode > opBinary && opcode < opClose:
		d.fail("its opcode is unknown")
	case opcode >= opClose:
		if !fin || d.header[1]&^maskBit > maxControlPayload {
			d.fail("a control frame is fragmented or longer than 125 bytes")
		}
	case d.fragmented && opcode != opContinuation:
		d.fail("the previous message is not finished")
	case !d.fragmented && opcode == opContinuation:
		d.fail("there is no message to continue")
	default:
		d.fragmented = !fin
		if opcode == opText {
			err := d.peerError("sent a WebSocket text message, but AMQP needs binary messages")
			d.endStream(err, websocket.StatusUnsupportedData, err.Description)
		}
	}
}

// beginPayload reads the length and masking key of a complete header.
func (d *decoder) beginPayload() (ok bool) {
	switch d.remaining = uint64(d.header[1] &^ maskBit); d.remaining {
	case length16:
		d.remaining = uint64(endian.BigEndian.Uint16(d.header[2:]))
	case length64:
		d.remaining = endian.BigEndian.Uint64(d.header[2:])
		if int64(d.remaining) < 0 {
			d.fail("its length is out of range")
		}
	}
	if !d.client {
		d.key = endian.LittleEndian.Uint32(d.header[d.headerLen-4:])
	}
	d.headerLen = 0
	return !d.done
}

func (d *decoder) handleControl(opcode byte, payload []byte) {
	switch opcode {
	case opPing:
		d.onPing(payload)
	case opClose:
		d.handleClose(payload)
	}
}

func (d *decoder) handleClose(payload []byte) {
	d.done = true
	if len(payload) == 0 {
		d.endStream(io.EOF, websocket.StatusNoStatusRcvd, "")
		return
	}
	if len(payload) == 1 || !utf8.Valid(payload[2:]) {
		d.fail("the payload of a close frame is malformed")
		return
	}
	switch code, reason := websocket.StatusCode(endian.BigEndian.Uint16(payload)), string(payload[2:]); {
	case code == websocket.StatusNormalClosure, code == websocket.StatusGoingAway:
		d.endStream(io.EOF, code, reason)
	case code == 1002, code == 1003, code >= 1007 && code <= 1014, code >= 3000 && code <= 4999: // §7.4
		d.endStream(d.peerError("closed the WebSocket with code %d and reason %q", code, reason), code, reason)
	default:
		d.fail("its close code is reserved")
	}
}

func (d *decoder) peerError(format string, args ...any) *amqp.Error {
	peer := "the client "
	if d.client {
		peer = "the server "
	}
	return amqp.Errorf(amqp.CondConnectionForced, peer+format, args...)
}

func (d *decoder) fail(why string) {
	err := d.peerError("sent an invalid WebSocket frame: %s", why)
	d.endStream(err, websocket.StatusProtocolError, err.Description)
	d.done = true
}

func (d *decoder) endStream(err error, code websocket.StatusCode, reason string) {
	if d.end == nil {
		d.end = &ending{err, code, reason}
	}
}

// unmask writes src XOR key to dst, which may overlap src from below, and returns the key for the
// bytes that follow.
func unmask(dst, src []byte, key uint32) uint32 {
	wide := uint64(key)<<32 | uint64(key)
	for ; len(src) >= 16 && len(dst) >= 16; dst, src = dst[16:], src[16:] {
		endian.LittleEndian.PutUint64(dst, endian.LittleEndian.Uint64(src)^wide)
		endian.LittleEndian.PutUint64(dst[8:], endian.LittleEndian.Uint64(src[8:])^wide)
	}
	for i, c := range src {
		dst[i], key = c^byte(key), bits.RotateLeft32(key, -8)
	}
	return key
}
