package guarantees

import (
	"encoding/binary"
	"fmt"

	"sluice/amqp/messaging"
)

// A message is an entry of the ledger. On the wire its body is zeros followed by its number.
type message struct {
	number int    // from 1, in the order of sending
	prefix []byte // the encoding up to the body
	size   int    // of the body
	sender *sender

	complete   bool // the sender wrote the last frame
	hasOutcome bool
	outcome    messaging.StateKind
	receivers  []*worker
	stored     bool // the broker holds it
	retries    int  // times that the broker requeued it without knowing whether it arrived
}

func (m *message) String() string {
	return fmt.Sprintf("message %d of %s", m.number, m.sender.conn.name)
}
func (m *message) length() int { return len(m.prefix) + m.size }

// appendRange appends n bytes of the encoding, starting at offset.
func (m *message) appendRange(b []byte, offset, n int) []byte {
	b = append(b, make([]byte, n)...)
	part := b[len(b)-n:]
	if offset < len(m.prefix) {
		copy(part, m.prefix[offset:])
	}
	if at := m.length() - 8 - offset; at < n {
		copy(part[max(at, 0):], binary.BigEndian.AppendUint64(nil, uint64(m.number))[max(-at, 0):])
	}
	return b
}

// lookup returns the message with this number, or nil.
func (r *run) lookup(number uint64) *message {
	if number == 0 || number > uint64(len(r.messages)) {
		return nil
	}
	return r.messages[number-1]
}
