package filter

import (
	"cmp"

	"sluice/amqp/encoding"
)

// Key returns the canonical encoding of f: an AMQP list of the form and the value
// of each distinct clause, sorted. It does not depend on white space, the case
// of keywords, or the keys and order of a filter set. The key of nil is empty.
//
// Routers exchange keys and compare them, so the encoding must not change.
func (f *Filter) Key() string {
	if f == nil {
		return ""
	}
	return f.key
}

func errEncoding() *Error { return formUnknown.malformed("its encoding is malformed or unknown") }

// Decode is the inverse of Key. It enforces the same limits as Compile.
func Decode(key string) (*Filter, *Error) {
	if key == "" {
		return nil, nil
	}
	d := encoding.NewDecoder([]byte(key))
	f, err := decodeKey(&d)
	if err == nil && d.Len() > 0 {
		return nil, errEncoding()
	}
	return f, err
}

func decodeKey(d *encoding.Decoder) (*Filter, *Error) {
	count, body, err := d.List()
	if err != nil || count%2 != 0 {
		return nil, errEncoding()
	}
	var c compiler
	for range count / 2 {
		tag, tagErr := body.Ubyte()
		raw, err := body.Raw()
		if cmp.Or(tagErr, err) != nil || form(tag) < formSelector || form(tag) > formApplication {
			return nil, errEncoding()
		}
		c.add(form(tag), raw)
		if c.err != nil {
			return nil, c.err
		}
	}
	if body.Len() > 0 || len(c.clauses) == 0 {
		return nil, errEncoding()
	}
	return newFilter(c.clauses), nil
}
