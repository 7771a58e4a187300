package messaging

import (
	"encoding/binary"

	"sluice/amqp"
)

// An Order checks while a message arrives that its header, annotations and properties come first, once and in the order
// of §3.2. Many libraries do not: for them a second section of properties, even behind the body, counts more than the
// first. The other sections may come in any order, since rhea writes the footer before the body.
type Order struct {
	last   Section
	values int    // of the section at hand that have not begun; a descriptor is one, too
	skip   int64  // bytes of the value at hand that are to come
	head   []byte // what cannot be read before more comes
}

// maxHead is more than a descriptor or the size of a value can take.
const maxHead = 64

// Write takes the next bytes, which it does not keep. After an error there is nothing more to find out.
func (o *Order) Write(b []byte) error {
	for len(b) > 0 {
		if o.skip > 0 {
			n := min(o.skip, int64(len(b)))
			o.skip -= n
			b = b[n:]
			continue
		}
		had := len(o.head)
		next := b
		if had > 0 {
			next = append(o.head, b[:min(len(b), maxHead)]...)
		}
		n, err := o.step(next)
		if err == ErrIncomplete && len(next) <= 2*maxHead {
			o.head = append([]byte(nil), next...)
			return nil
		}
		if err != nil {
			return err
		}
		o.head = nil
		b = b[n-had:]
	}
	return nil
}

// step reads the descriptor of a section, or how a value begins, and returns how long that is.
func (o *Order) step(b []byte) (n int, err error) {
	if o.values == 0 {
		s, value, err := sectionAt(b, 0)
		if err != nil {
			return 0, err
		}
		if s <= SectionProperties && !s.mayFollow(o.last) {
			return 0, misplaced(s, o.last)
		}
		o.last, o.values = s, 1
		return value, nil
	}
	c := b[0]
	switch c >> 4 { // §1.6: the width follows from it
	case 0x0:
		if c != 0 {
			return 0, amqp.Errorf(amqp.CondDecodeError, "the message has a value of the unknown type 0x%x", c)
		}
		o.values++ // the descriptor, and then the value
		return 1, nil
	case 0x4:
	case 0x5, 0x6, 0x7, 0x8, 0x9:
		o.skip = 1 << (c>>4 - 5)
	case 0xa, 0xc, 0xe:
		if len(b) < 2 {
			return 0, ErrIncomplete
		}
		n, o.skip = 1, int64(b[1])
	case 0xb, 0xd, 0xf:
		if len(b) < 5 {
			return 0, ErrIncomplete
		}
		n, o.skip = 4, int64(binary.BigEndian.Uint32(b[1:]))
	default:
		return 0, amqp.Errorf(amqp.CondDecodeError, "the message has a value of the unknown type 0x%x", c)
	}
	o.values--
	return 1 + n, nil
}

// mayFollow tells whether a section may come after another. Only data and amqp-sequence may be repeated, and only one kind of
// body may be there (§3.2).
func (s Section) mayFollow(last Section) bool {
	if s == last {
		return s == SectionData || s == SectionAMQPSequence
	}
	return s > last && !(s.isBody() && last.isBody())
}

func misplaced(s, last Section) error {
	switch {
	case s == last:
		return amqp.Errorf(amqp.CondDecodeError, "the message has two %v sections", s)
	case s.isBody() && last.isBody():
		return amqp.Errorf(amqp.CondDecodeError, "the body of the message must not have both %v and %v sections", last, s)
	}
	return amqp.Errorf(amqp.CondDecodeError, "the %v section of the message must come before its %v section", s, last)
}

func (s Section) isBody() bool { return s >= SectionData && s <= SectionAMQPValue }
