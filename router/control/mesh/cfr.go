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
	to     string // that address; empty for all
	survey string // Confirm.Survey. A router that does not know this field sees a request about all addresses.
}

func (*cfr) Opcode() Opcode { return opcodeCFR }

func (r *cfr) appendValue(b []byte) []byte {
	w := r.begin(b)
	w.text("to", r.to)
	if r.survey != "" {
		w.text("survey", r.survey)
	}
	return w.end()
}

func (r *cfr) field(key string, d *encoding.Decoder) (known bool, err error) {
	switch key {
	case "to":
		r.to, err = text(d)
	case "survey":
		r.survey, err = text(d)
	default:
		return r.inquiryFields.field(key, d)
	}
	return true, err
}

// A cfm (confirmation) is the answer to a cfr.
type cfm struct {
	inquiryFields
	onward int64 // not 0 if messages to the address go on to addresses that the asker does not know of
	survey int64 // surveyQuiet or surveyBusy; 0 if the request had no survey, or the router does not know that field
}

// The answers to a survey.
const (
	surveyQuiet = 1
	surveyBusy  = 2
)

func (*cfm) Opcode() Opcode { return opcodeCFM }

func (c *cfm) appendValue(b []byte) []byte {
	w := c.begin(b)
	w.integer("onward", c.onward)
	if c.survey != 0 {
		w.integer("survey", c.survey)
	}
	return w.end()
}

func (c *cfm) field(key string, d *encoding.Decoder) (known bool, err error) {
	switch key {
	case "onward":
		c.onward, err = integer(d)
	case "survey":
		c.survey, err = integer(d)
	default:
		return c.inquiryFields.field(key, d)
	}
	return true, err
}
