package mesh

import (
	"encoding/binary"
	"slices"

	"sluice/amqp/encoding"
)

// body returns the bytes that follow the descriptor of the amqp-value section, or nil if the message does not go that far.
func body(message []byte) []byte {
	d := encoding.NewLimitedDecoder(message, decoderLimits)
	for {
		section, err := d.Descriptor()
		switch {
		case err != nil:
			return nil
		case section == encoding.DescAMQPValue:
			return message[len(message)-d.Len():]
		case d.Skip() != nil:
			return nil
		}
	}
}

// Size returns the size in bytes that a large control message claims to have, given its beginning. It returns 0 if the
// beginning does not state the size.
func Size(prefix []byte) int64 {
	const header = 5 // format code and size
	b := body(prefix)
	if len(b) < header || b[0] != codeMap32 {
		return 0
	}
	return int64(len(prefix)-len(b)+header) + int64(binary.BigEndian.Uint32(b[1:]))
}

// DecodedSize estimates the memory that Decode allocates for the lists of a message.
func DecodedSize(message []byte) (bytes int64) {
	const stringBytes, intBytes = 16, 8
	d := encoding.NewLimitedDecoder(body(message), decoderLimits)
	_ = eachEntry(&d, func(key string, d *encoding.Decoder) (bool, error) { // Decode reports errors
		value := *d
		if count, _, err := value.List(); err == nil && key == "hints" {
			bytes += int64(count) * intBytes
		} else if err == nil {
			bytes += int64(count) * stringBytes
		}
		return false, nil
	})
	return bytes
}

// Reuse encodes a received message that is passed on to one router, as Append(nil) would, but in the buffer that it was
// decoded from. m must not be used afterwards. Reuse returns nil, and does nothing, for other messages and if the buffer has
// no spare capacity for the longer trace.
func (m *Message) Reuse() []byte {
	if scope, _, _ := destination(m.To); m.tail == nil || scope != scopeRouter {
		return nil
	}
	front := m.appendAnnotations(slices.Clone(m.head))
	size := len(front) + len(m.tail)
	if size > cap(m.whole) {
		return nil
	}
	b := m.whole[:size]
	copy(b[len(front):], m.tail)
	copy(b, front)
	return b
}
