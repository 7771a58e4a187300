package guarantees

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/raw"
)

// A template is what the messages of a batch have in common. Each consists of the prefix,
// noise that depends on its number, and that number.
type template struct {
	prefix []byte
	bare   int // offset in prefix of the bare message, which routers must not change
	size   int // of the noise and the number

	traits
}

// newTemplate takes the sections in front of the body, which may be nil. A body that is too
// short for the number is followed by a footer with it.
func newTemplate(sections *messaging.Message, bodyBytes int) *template {
	var m messaging.Message
	if sections != nil {
		m = *sections
	}
	t := &template{size: max(bodyBytes, 8)}
	if m.Header != nil {
		t.bare = len(m.Header.Append(nil))
	}
	if bodyBytes >= 8 {
		t.prefix = bytes.TrimSuffix(raw.Numbered(&m, 8, 0), raw.Data(make([]byte, 8)))
		t.prefix = append(t.prefix, raw.DataHeader(bodyBytes)...)
		return t
	}
	m.Data, m.Footer = [][]byte{make([]byte, bodyBytes)}, encoding.Map{{Key: amqp.Symbol("x-opt-number"), Value: uint64(math.MaxUint64)}}
	b, err := m.Append(nil)
	if err != nil {
		panic(err)
	}
	t.prefix = b[:len(b)-8]
	return t
}

func (t *template) length() int { return len(t.prefix) + t.size }

// A message is an entry of the ledger.
type message struct {
	*template
	number int // from 1, in the order of sending
	sender *sender
	sentAt time.Time // of the first frame

	receivedAt time.Time // last
	quietAt    time.Time // see noteQuiet

	aborted    bool
	complete   bool // the sender wrote the last frame
	hasOutcome bool
	outcome    messaging.StateKind
	outcomeRaw []byte // with its fields
	outcomeAt  time.Time
	receivers  []*worker
	verdicts   []verdict // in the order in which they were sent
	settledFor []*worker // the receivers that got it settled
	stored     bool      // the broker holds it
	deleted    bool      // the broker has heard accepted
	requeues   int       // times that the broker got it back
	retries    int       // times that the broker requeued it without knowing whether it arrived
}

// A verdict is the outcome that a worker gave a message.
type verdict struct {
	by      *worker
	outcome messaging.StateKind
	retry   bool // the outcome asks for another attempt
}

func (m *message) String() string {
	return fmt.Sprintf("message %d of %s", m.number, m.sender.name)
}

var noise = func() []byte {
	b := make([]byte, 65521) // a prime, so that no frame size repeats it
	_, _ = raw.NewNoise(1).Read(b)
	return b
}()

// from returns a piece of the encoding that starts at offset.
func (m *message) from(offset int) []byte {
	if offset < len(m.prefix) {
		return m.prefix[offset:]
	}
	left := m.length() - 8 - offset
	if left <= 0 {
		return binary.BigEndian.AppendUint64(nil, uint64(m.number))[-left:]
	}
	piece := noise[(offset+m.number*251)%len(noise):]
	return piece[:min(len(piece), left)]
}

// appendRange appends n bytes of the encoding, starting at offset.
func (m *message) appendRange(b []byte, offset, n int) []byte {
	for end := offset + n; offset < end; {
		piece := m.from(offset)
		piece = piece[:min(len(piece), end-offset)]
		b, offset = append(b, piece...), offset+len(piece)
	}
	return b
}

// identify returns the message whose bare part ends the received bytes, or nil.
func (r *run) identify(received []byte) *message {
	number := raw.Number(received)
	if number == 0 || number > uint64(len(r.messages)) {
		return nil
	}
	m := r.messages[number-1]
	for offset := m.bare; offset < m.length(); {
		piece, at := m.from(offset), len(received)-m.length()+offset
		if at < 0 || !bytes.HasPrefix(received[at:], piece) {
			return nil
		}
		offset += len(piece)
	}
	return m
}
