package mesh

import "sluice/amqp/encoding"

// A version names one state of a router's mobile addresses.
type version struct {
	instance int64 // as in Hello
	seq      int64 // mobile_seq
}

// inquiryFields are the fields that a CFR and its CFM have in common.
type inquiryFields struct {
	id      string
	number  int64   // chosen by the asker; 0 if it only wants to know whether the other router answers
	version version // of the asker's addresses
}

func (f *inquiryFields) Origin() string { return f.id }

func (f *inquiryFields) begin(b []byte) mapWriter {
	w := beginBody(b, true)
	w.common(f.id)
	w.integer("number", f.number)
	w.integer("instance", f.version.instance)
	w.integer("mobile_seq", f.version.seq)
	return w
}

func (f *inquiryFields) field(key string, d *encoding.Decoder) (known bool, err error) {
	switch key {
	case "id":
		f.id, err = text(d)
	case "number":
		f.number, err = integer(d)
	case "instance":
		f.version.instance, err = integer(d)
	case "mobile_seq":
		f.version.seq, err = integer(d)
	default:
		return false, nil
	}
	return true, err
}

func (f *inquiryFields) check() error { return nil }

// A cfr (confirmation request) asks a router to answer once the asker's addresses are in force at that router, and at each
// of its edge routers that gets messages to a given address.
type cfr struct {
	inquiryFields
	to string // that address; empty for all
}

func (*cfr) Opcode() Opcode { return opcodeCFR }

func (r *cfr) appendValue(b []byte) []byte {
	w := r.begin(b)
	w.text("to", r.to)
	return w.end()
}

func (r *cfr) field(key string, d *encoding.Decoder) (known bool, err error) {
	if key != "to" {
		return r.inquiryFields.field(key, d)
	}
	r.to, err = text(d)
	return true, err
}

// A cfm (confirmation) is the answer to a cfr.
type cfm struct {
	inquiryFields
	onward int64 // not 0 if messages to the address go on to addresses that the asker does not know of
}

func (*cfm) Opcode() Opcode { return opcodeCFM }

func (c *cfm) appendValue(b []byte) []byte {
	w := c.begin(b)
	w.integer("onward", c.onward)
	return w.end()
}

func (c *cfm) field(key string, d *encoding.Decoder) (known bool, err error) {
	if key != "onward" {
		return c.inquiryFields.field(key, d)
	}
	c.onward, err = integer(d)
	return true, err
}
