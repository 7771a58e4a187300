package mesh

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"
	"unsafe"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// annotationsVersion2 is the descriptor of the section that the fork puts first.
var annotationsVersion2 = []byte("\x00\x80SKPR--RA")

// Decode reads a whole control message, which it keeps: b must not change as long as the message is in use. An error
// means that the message cannot be routed: it is malformed, or has no address. A message that can be routed but not
// understood comes with a Problem instead.
func Decode(b []byte) (*Message, error) {
	if bytes.HasPrefix(b, annotationsVersion2) {
		return nil, ErrAnnotationsVersion2
	}
	if rest, compact := bytes.CutPrefix(b, []byte(compactPrefix)); compact {
		return decodeCompact(rest)
	}
	e, err := messaging.Scan(b, messaging.SectionProperties)
	if err == messaging.ErrIncomplete {
		return nil, errors.New("the message is incomplete")
	} else if err != nil {
		return nil, errors.New(amqp.Text(err))
	}
	if e.Properties.Len() == 0 {
		return nil, errors.New("the message has no address")
	}
	to, ok, err := messaging.PropertiesTo(e.Properties.Of(b))
	switch {
	case err != nil:
		return nil, inPart("", "the properties of the message", err)
	case !ok:
		return nil, errors.New("the message has no address")
	case len(to) > maxText:
		return nil, fmt.Errorf("the address of the message has %d bytes, but the limit is %d", len(to), maxText)
	}
	m := &Message{To: string(to), head: b[:e.Properties.Start:e.Properties.Start], tail: b[e.Properties.Start:], whole: b}
	if r := e.MessageAnnotations; r.Len() > 0 {
		m.head = b[:r.Start:r.Start]
		if err := m.decodeAnnotations(r.Of(b)); err != nil {
			return nil, inPart("the annotation", "the map of annotations", err)
		}
	}
	m.Body, m.Problem = decodeContent(b[e.Rest:])
	return m, nil
}

// decodeAnnotations reads ingress and trace. Other annotations have no meaning on a control link and are dropped.
func (m *Message) decodeAnnotations(section []byte) error {
	d := encoding.NewLimitedDecoder(section, decoderLimits)
	if _, err := d.Descriptor(); err != nil {
		return err
	}
	if d.IsNull() {
		return nil
	}
	return eachEntry(&d, func(key string, d *encoding.Decoder) (known bool, err error) {
		switch key {
		case "x-opt-qd.ingress":
			m.Ingress, err = text(d)
		case "x-opt-qd.trace":
			m.Trace, err = texts(d, maxTrace)
		default:
			return false, nil
		}
		return true, err
	})
}

// decodeContent reads application-properties and body.
func decodeContent(b []byte) (Body, error) {
	d := encoding.NewLimitedDecoder(b, decoderLimits)
	section, err := d.Descriptor()
	if err != nil || section != encoding.DescApplicationProperties {
		return nil, errors.New("the message has no application properties")
	}
	opcode, has := "", false
	err = eachEntry(&d, func(key string, d *encoding.Decoder) (bool, error) {
		if key != "opcode" {
			return false, nil
		}
		var err error
		opcode, err = text(d)
		has = true
		return true, err
	})
	if err != nil {
		return nil, inPart("the application property", "the section application-properties", err)
	}
	if !has {
		return nil, errors.New("the message has no application property \"opcode\"")
	}
	if section, err = d.Descriptor(); err != nil || section != encoding.DescAMQPValue {
		return nil, fmt.Errorf("the body of the message with the opcode %q must be an amqp-value section", clip(opcode))
	}
	body := newBody(Opcode(opcode))
	if body == nil {
		return nil, &OpcodeError{Opcode(clip(opcode))}
	}

	// The version decides how the other keys are to be read, wherever it stands.
	version, id, first := int64(0), "", d
	err = eachEntry(&first, func(key string, d *encoding.Decoder) (known bool, err error) {
		switch key {
		case "pv":
			version, err = integer(d)
			return true, err
		case "id":
			id, err = text(d)
			return true, err
		}
		return false, nil
	})
	invalid := func(err error) error {
		return inPart("in the "+body.Opcode().what()+", the field", "the body of the "+body.Opcode().what(), err)
	}
	if err != nil {
		return nil, invalid(err)
	}
	if version > ProtocolVersion {
		return nil, &VersionError{ID: clip(id), Opcode: body.Opcode(), Version: version}
	}
	if err := eachEntry(&d, body.field); err != nil {
		return nil, invalid(err)
	}
	if body.Origin() == "" {
		return nil, missing(body.Opcode(), "id")
	}
	// An id stands in addresses, where a slash ends it.
	if strings.Contains(body.Origin(), "/") {
		return nil, fmt.Errorf("in the %s, the router id must not contain a slash, but is %q", body.Opcode().what(), clip(body.Origin()))
	}
	if err := body.check(); err != nil {
		return nil, err
	}
	return body, nil
}

// eachEntry reads a map whose keys are strings or symbols. Entries that field does not know, and keys of other types, are
// skipped. An error about the value of an entry is a fieldError.
func eachEntry(d *encoding.Decoder, field func(key string, d *encoding.Decoder) (known bool, err error)) error {
	count, body, err := d.Map()
	if err != nil {
		return err
	}
	for range count / 2 {
		key, err := body.Raw()
		if err != nil {
			return err
		}
		known := false
		k := encoding.NewDecoder(key)
		if name, err := text(&k); err == nil {
			if known, err = field(name, &body); err != nil {
				return inField(name, err)
			}
		}
		if !known {
			if err := body.Skip(); err != nil {
				return err
			}
		}
	}
	return body.End()
}

// text reads a string or symbol and copies it.
func text(d *encoding.Decoder) (string, error) {
	s, err := borrowedText(d)
	return strings.Clone(s), err
}

// borrowedText is text without the copy: the result keeps the whole message in memory.
func borrowedText(d *encoding.Decoder) (string, error) {
	var s []byte
	var err error
	if c := d.Peek(); c == 0xa3 || c == 0xb3 {
		s, err = d.Symbol()
	} else {
		s, err = d.String()
	}
	if err == nil && len(s) > maxText {
		err = fmt.Errorf("the value has %d bytes, but the limit is %d", len(s), maxText)
	}
	return unsafe.String(unsafe.SliceData(s), len(s)), err
}

// texts reads a list of strings or symbols.
func texts(d *encoding.Decoder, most int) ([]string, error) { return textsWith(d, most, text) }

func textsWith(d *encoding.Decoder, most int, text func(*encoding.Decoder) (string, error)) ([]string, error) {
	count, body, err := d.List()
	if err != nil {
		return nil, err
	}
	if count > most {
		return nil, fmt.Errorf("the value has %d elements, but the limit is %d", count, most)
	}
	// An element takes at least two bytes, so the room made is in proportion to the input.
	list := make([]string, 0, min(count, body.Len()/2))
	for range count {
		s, err := text(&body)
		if err != nil {
			return nil, inElement(err)
		}
		list = append(list, s)
	}
	return list, body.End()
}

// integer reads an integer of any type that is not negative.
func integer(d *encoding.Decoder) (int64, error) {
	var v int64
	var err error
	switch d.Peek() {
	case 0x50:
		var n uint8
		n, err = d.Ubyte()
		v = int64(n)
	case 0x60:
		var n uint16
		n, err = d.Ushort()
		v = int64(n)
	case 0x43, 0x52, 0x70:
		var n uint32
		n, err = d.Uint()
		v = int64(n)
	case 0x44, 0x53, 0x80:
		var n uint64
		if n, err = d.Ulong(); err == nil && n > math.MaxInt64 {
			return 0, fmt.Errorf("the value must be at most %d, but is %d", math.MaxInt64, n)
		}
		v = int64(n)
	case 0x51:
		var n int8
		n, err = d.Byte()
		v = int64(n)
	case 0x61:
		var n int16
		n, err = d.Short()
		v = int64(n)
	case 0x54, 0x71:
		var n int32
		n, err = d.Int()
		v = int64(n)
	default:
		v, err = d.Long()
	}
	if err == nil && v < 0 {
		err = fmt.Errorf("the value must not be negative, but is %d", v)
	}
	return v, err
}

// theValue begins the errors of the decoder, and those here that are about one value. What the value is stands there
// in its place, once it is known.
const theValue = "the value "

// A fieldError says what is wrong with the value of an entry of a map.
type fieldError struct{ name, problem string }

func (e *fieldError) Error() string { return theValue + e.problem }

// inField says which entry an error is about.
func inField(name string, err error) error {
	if e := (*fieldError)(nil); errors.As(err, &e) { // of a map within the entry
		return &fieldError{name + "." + e.name, e.problem}
	}
	if problem, is := strings.CutPrefix(amqp.Text(err), theValue); is {
		return &fieldError{name, problem}
	}
	return err
}

// inElement says that an error is about an element of a list.
func inElement(err error) error {
	if problem, is := strings.CutPrefix(amqp.Text(err), theValue); is {
		return errors.New("the value has an element that " + problem)
	}
	return err
}

// inPart says which part of a message an error is about: a field of it, or the whole.
func inPart(field, whole string, err error) error {
	if e := (*fieldError)(nil); errors.As(err, &e) {
		return fmt.Errorf("%s %q %s", field, clip(e.name), e.problem)
	}
	text := amqp.Text(err)
	if problem, is := strings.CutPrefix(text, theValue); is {
		text = whole + " " + problem
	}
	return errors.New(text)
}

func missing(o Opcode, key string) error {
	return fmt.Errorf("the %s has no field %q", o.what(), key)
}

// clip shortens a peer's text to what is worth repeating in an error.
func clip(s string) string {
	const most = 64 // bytes
	if len(s) > most {
		return strings.ToValidUTF8(s[:most], "") + "…"
	}
	return s
}
