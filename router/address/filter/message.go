package filter

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// Status says whether filters can be evaluated on a Message.
type Status uint8

const (
	Ready      Status = iota
	Incomplete        // more bytes are needed
	Unreadable        // malformed, or over MaxPrefix; no filter matches
)

// sections is a set of the sections that filters read.
type sections uint8

const (
	inHeader sections = 1 << iota
	inProperties
	inApplication
)

// A span is a range of Message.b.
type span struct{ start, end uint32 }

type property struct{ key, value span }

// maxUnsorted is the maximum number of application properties that are searched linearly.
const maxUnsorted = 16

// A Message gives filters the fields of an encoded message. The zero value is a
// message without sections. It must not be used concurrently.
type Message struct {
	b      []byte
	status Status

	header, properties, application span // the list or map, without descriptor
	loaded, malformed               sections

	fields [standardFields]span
	props  []property
	ids    [2][]byte // JMSMessageID and JMSCorrelationID; empty until needed
	now    int64     // UTC(); 0 until needed
	steps  int       // steps of the current filter, which is abandoned above MaxSteps

	scratch []byte   // strings that the current filter has computed
	found   []*group // candidates that several indexes may yield; empty outside groupTables.indexed

	budget
}

// Reset points m at the first bytes of a message, which it borrows until the next
// Reset. whole says that they are the entire message.
func (m *Message) Reset(b []byte, whole bool) Status {
	more := !whole && len(b) < MaxPrefix
	if len(b) > MaxPrefix {
		b = b[:MaxPrefix]
		whole = false
	}
	m.b = b
	m.loaded = 0
	m.malformed = 0
	m.now = 0
	m.ids[0], m.ids[1] = m.ids[0][:0], m.ids[1][:0]
	m.status = m.scan(whole)
	if m.status == Incomplete && !more {
		m.status = Unreadable
	}
	return m.status
}

// SetUnreadable makes m a message that no filter matches.
func (m *Message) SetUnreadable() { m.b, m.status = nil, Unreadable }

func (m *Message) scan(whole bool) Status {
	env, err := messaging.Scan(m.b, messaging.SectionApplicationProperties)
	m.header, m.properties, m.application = m.content(env.Header), m.content(env.Properties), span{}
	switch {
	case err == nil:
	case !errors.Is(err, messaging.ErrIncomplete):
		return Unreadable
	case whole && env.Rest == len(m.b): // no body
		return Ready
	default:
		return Incomplete
	}
	code, at := m.descriptor(env.Rest)
	if code != encoding.DescApplicationProperties {
		return Ready
	}
	rest := m.b[at:]
	if len(rest) > 0 && rest[0] != 0xc1 && rest[0] != 0xd1 && rest[0] != 0x40 { // map or null
		return Unreadable
	}
	n := encodedLen(rest)
	if n == 0 {
		return Incomplete
	}
	m.application = span{uint32(at), uint32(at + n)}
	return Ready
}

// descriptor reads a section's descriptor, which Scan has checked.
func (m *Message) descriptor(at int) (code uint64, end int) {
	if m.b[at+1] == 0x53 { // smallulong
		return uint64(m.b[at+2]), at + 3
	}
	d := encoding.NewDecoder(m.b[at:])
	code, _ = d.Descriptor()
	return code, at + d.Offset()
}

func (m *Message) content(r messaging.Range) span {
	if r.Len() == 0 {
		return span{}
	}
	_, at := m.descriptor(r.Start)
	return span{uint32(at), uint32(r.End)}
}

func (m *Message) bytes(s span) []byte { return m.b[s.start:s.end] }

// load indexes the needed sections and reports whether they are well-formed.
func (m *Message) load(need sections) bool {
	if m.status != Ready {
		return false
	}
	missing := need &^ m.loaded
	if missing&inApplication != 0 && !m.spend(m.loadSteps()) {
		return false
	}
	if missing&inHeader != 0 && !m.loadList(m.header, m.fields[:fieldMessageID]) {
		m.malformed |= inHeader
	}
	if missing&inProperties != 0 && !m.loadList(m.properties, m.fields[fieldMessageID:]) {
		m.malformed |= inProperties
	}
	if missing&inApplication != 0 && !m.loadApplication() {
		m.malformed |= inApplication
	}
	m.loaded |= need
	return m.malformed&need == 0
}

// elements returns the count and the bytes of the elements of a list or map.
func (m *Message) elements(s span) (count uint32, rest span, ok bool) {
	switch b := m.bytes(s); {
	case len(b) <= 1: // absent, null or list0
		return 0, span{}, true
	case b[0]>>4 == 0xc && len(b) >= 3:
		return uint32(b[2]), span{s.start + 3, s.end}, true
	case b[0]>>4 == 0xd && len(b) >= 9:
		return binary.BigEndian.Uint32(b[5:]), span{s.start + 9, s.end}, true
	}
	return 0, span{}, false
}

// next cuts one value off rest.
func (m *Message) next(rest *span) (span, bool) {
	start := rest.start
	rest.start += uint32(encodedLen(m.bytes(*rest)))
	return span{start, rest.start}, rest.start > start
}

func (m *Message) loadList(s span, fields []span) bool {
	clear(fields)
	count, rest, ok := m.elements(s)
	for i := uint32(0); ok && i < min(count, uint32(len(fields))); i++ {
		fields[i], ok = m.next(&rest)
	}
	return ok
}

// loadSteps is the cost of indexing the application properties.
func (m *Message) loadSteps() int {
	count, rest, _ := m.elements(m.application)
	n := int(min(count, rest.end-rest.start) / 2)
	if n > maxUnsorted {
		n *= bits.Len(uint(n)) / 2
	}
	return n
}

func (m *Message) loadApplication() bool {
	m.props = m.props[:0]
	count, rest, ok := m.elements(m.application)
	if !ok || count%2 != 0 {
		return false
	}
	for range count / 2 {
		key, _ := m.next(&rest) // if this fails, so does the next
		val, ok := m.next(&rest)
		if !ok {
			return false
		}
		switch m.b[key.start] { // a string or, leniently, a symbol
		case 0xa1, 0xa3:
			key.start += 2
		case 0xb1, 0xb3:
			key.start += 5
		default:
			continue
		}
		m.props = append(m.props, property{key, val})
	}
	if len(m.props) > maxUnsorted {
		slices.SortFunc(m.props, func(a, b property) int {
			return cmp.Or(bytes.Compare(m.bytes(a.key), m.bytes(b.key)), cmp.Compare(b.key.start, a.key.start))
		})
	}
	return rest.start == rest.end
}

// property finds an application property; the span is empty if there is none. Of
// duplicate keys the last counts, as it does for a client that decodes into a map.
func (m *Message) property(name []byte) span {
	if len(m.props) > maxUnsorted {
		i, ok := slices.BinarySearchFunc(m.props, name, func(p property, name []byte) int { return bytes.Compare(m.bytes(p.key), name) })
		if !ok {
			return span{}
		}
		return m.props[i].value
	}
	for i := len(m.props) - 1; i >= 0; i-- {
		if p := m.props[i]; bytes.Equal(m.bytes(p.key), name) {
			return p.value
		}
	}
	return span{}
}
