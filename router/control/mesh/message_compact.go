package mesh

import (
	"encoding/binary"
	"errors"
	"strings"
	"unicode/utf8"
)

// A small delta takes about 280 bytes in the form of Qpid Dispatch, nearly all of them the same each time. Neighbours whose
// RAs say "large" get it as one data section instead. Numbers are unsigned varints, and a text is its length and its bytes:
//
//	mobile_seq
//	the number of routers in the trace, and their ids; the first is the origin
//	the number of removed keys, and the keys
//	the number of added keys, and each key with its treatment

const (
	compactPrefix = "\x00\x53\x75" // the descriptor of a data section
	codeBinary8   = 0xa0
	codeBinary32  = 0xb0

	// maxCompact bounds the size of a compact message, and so the memory that decoding allocates. Larger deltas have little
	// to gain.
	maxCompact = 8 << 10
)

var errCompact = errors.New("the compact list of addresses is malformed")

// compacted returns a copy of m that will be encoded in the compact form, or m itself if the delta is too large. A delta
// that has arrived in the usual form is also returned unchanged, and so is passed on as it came.
func (m *Message) compacted(delta *MAU) *Message {
	if m.tail != nil {
		return m
	}
	size := 4 * binary.MaxVarintLen64
	for _, list := range [][]string{m.Trace, delta.Del, delta.Add} {
		for _, text := range list {
			size += len(text) + 3
		}
	}
	if size > maxCompact {
		return m
	}
	short := *m
	short.compact = true
	return &short
}

func (m *Message) appendCompact(b []byte) []byte {
	delta := m.Body.(*MAU)
	text := func(b []byte, s string) []byte { return append(binary.AppendUvarint(b, uint64(len(s))), s...) }
	data := binary.AppendUvarint(make([]byte, 0, 128), uint64(delta.MobileSeq))
	data = binary.AppendUvarint(data, uint64(len(m.Trace)))
	for _, view := range m.Trace {
		data = text(data, strings.TrimPrefix(view, Area+"/"))
	}
	data = binary.AppendUvarint(data, uint64(len(delta.Del)))
	for _, key := range delta.Del {
		data = text(data, key)
	}
	data = binary.AppendUvarint(data, uint64(len(delta.Add)))
	for i, key := range delta.Add {
		data = binary.AppendUvarint(text(data, key), uint64(delta.Hints[i]))
	}
	b = append(b, compactPrefix...)
	if len(data) <= 0xff {
		b = append(b, codeBinary8, byte(len(data)))
	} else {
		b = binary.BigEndian.AppendUint32(append(b, codeBinary32), uint32(len(data)))
	}
	return append(b, data...)
}

// decodeCompact decodes the bytes that follow compactPrefix.
func decodeCompact(b []byte) (*Message, error) {
	var r compactReader
	switch {
	case len(b) > maxCompact:
		return nil, errCompact
	case len(b) >= 2 && b[0] == codeBinary8 && int(b[1]) == len(b)-2:
		r.rest = b[2:]
	case len(b) >= 5 && b[0] == codeBinary32 && binary.BigEndian.Uint32(b[1:]) == uint32(len(b)-5):
		r.rest = b[5:]
	}
	delta := &MAU{MobileSeq: int64(r.number(1<<63 - 1)), Add: []string{}, Del: []string{}, Hints: []int{}}
	m := &Message{To: mobileToAll, Body: delta}
	for range r.count() {
		m.Trace = append(m.Trace, NodeView(r.text()))
	}
	for range r.count() {
		delta.Del = append(delta.Del, r.text())
	}
	for range r.count() {
		delta.Add = append(delta.Add, r.text())
		delta.Hints = append(delta.Hints, int(r.number(TreatmentStandIn)))
	}
	if r.failed || len(r.rest) > 0 || len(m.Trace) == 0 || len(m.Trace) > maxTrace {
		return nil, errCompact
	}
	m.Ingress, delta.ID = m.Trace[0], strings.TrimPrefix(m.Trace[0], Area+"/")
	if delta.ID == "" || strings.Contains(delta.ID, "/") {
		return nil, errCompact
	}
	return m, nil
}

// A compactReader returns zero values once it has failed.
type compactReader struct {
	rest   []byte
	failed bool
}

func (r *compactReader) number(limit uint64) uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 || v > limit {
		r.rest = nil
		r.failed = true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// count reads a number of things that take at least a byte each.
func (r *compactReader) count() int {
	n := r.number(maxCompact)
	if n > uint64(len(r.rest)) {
		r.rest = nil
		r.failed = true
		return 0
	}
	return int(n)
}

// text accepts only UTF-8, since it goes on to Qpid Dispatch and to management as an AMQP string.
func (r *compactReader) text() string {
	n := r.count()
	if !utf8.Valid(r.rest[:n]) {
		r.rest = nil
		r.failed = true
		return ""
	}
	text := string(r.rest[:n])
	r.rest = r.rest[n:]
	return text
}
