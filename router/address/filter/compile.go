package filter

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

// A form is a type of filter. The numbers are part of Filter.Key, which routers exchange.
type form uint8

const (
	formUnknown form = iota
	formSelector
	formSQL
	formProperties
	formApplication
	formNoLocal
)

var forms = [...]struct {
	name       string
	descriptor string
	code       uint64
}{
	formUnknown:     {name: "filter"},
	formSelector:    {"selector", "apache.org:selector-filter:string", 0x468C_00000004},
	formSQL:         {"SQL filter", "amqp:sql-filter", 0x120},
	formProperties:  {"properties filter", "amqp:properties-filter", 0x173},
	formApplication: {"application-properties filter", "amqp:application-properties-filter", 0x174},
	formNoLocal:     {"no-local filter", "apache.org:no-local-filter:list", 0x468C_00000003},
}

func (f form) String() string { return forms[f].name }
func (f form) tag() []byte    { return encoding.AppendUbyte(nil, uint8(f)) }

func (f form) tooLong(n int) *Error {
	return f.overLimit("it has %d bytes; the limit for all filters of a link is %d", n, MaxLength)
}

// A Request is the compiled filter set of a source.
type Request struct {
	Filter  *Filter // the conjunction of its entries
	NoLocal bool
	Mistake *Mistake // a likely mistake in an expression; nil if there is none
	Echo    []byte   // the entries that were understood, as an encoded map; nil if none

	// For addresses that apply no filters. These are set even if Compile fails.
	Selection string // describes the first filter that selects messages or is invalid
	EchoBlank []byte // like Echo, with only the blank selectors
}

// Compile compiles the encoded filter set of a source, which may be nil. It identifies entries by their descriptors, since
// keys differ by client, and skips entries with unknown descriptors.
func Compile(filterSet []byte) (Request, *Error) {
	var r Request
	if len(filterSet) == 0 {
		return r, nil
	}
	d := encoding.NewDecoder(filterSet)
	count, body, err := d.Map()
	if err != nil {
		return r, formUnknown.malformed("%s", amqp.Text(err))
	}
	c := compiler{fromClient: true}
	var echo, echoBlank [][]byte
	for range count / 2 {
		key, keyErr := body.Raw()
		entry, err := body.Raw()
		if err := cmp.Or(keyErr, err); err != nil {
			return r, formUnknown.malformed("%s", amqp.Text(err))
		}
		f, raw := classify(entry)
		if f == formUnknown {
			continue
		}
		echo = append(echo, key, entry)
		if f == formNoLocal {
			r.NoLocal = true
			continue
		}
		c.add(f, raw)
		text, isText := expressionText(raw)
		if f == formSelector && isText && blank(text) {
			echoBlank = append(echoBlank, key, entry)
		}
		if r.Selection == "" && (c.err != nil || len(c.clauses) > 0) {
			r.Selection = "the " + f.String()
			if isText {
				r.Selection += fmt.Sprintf(" %.200q", text)
			}
		}
	}
	r.EchoBlank = encodeMap(echoBlank)
	for _, each := range c.clauses {
		c.err = cmp.Or(c.err, each.review.unsupported())
		r.Mistake = worse(r.Mistake, each.review.mistake())
	}
	if c.err == nil {
		r.Filter, r.Echo = newFilter(c.clauses), encodeMap(echo)
	}
	return r, c.err
}

// HasNoLocal reports whether an encoded filter set has a no-local filter. It compiles nothing.
func HasNoLocal(filterSet []byte) bool {
	d := encoding.NewDecoder(filterSet)
	count, body, err := d.Map()
	for i := 0; err == nil && i < int(count); i++ {
		var item []byte
		if item, err = body.Raw(); err == nil && i%2 == 1 {
			if f, _ := classify(item); f == formNoLocal {
				return true
			}
		}
	}
	return false
}

// ParseSelector compiles a JMS selector. A blank one is nil.
func ParseSelector(text string) (*Filter, *Error) { return parseText(formSelector, text) }

func parseText(f form, text string) (*Filter, *Error) {
	c, err := parseExpression(f, text)
	if c.root == nil {
		return nil, err
	}
	return newFilter([]clause{c}), nil
}

// classify splits a well-formed entry of a filter set into its form and value.
func classify(entry []byte) (form, []byte) {
	if entry[0] != 0 {
		return formUnknown, nil
	}
	d := encoding.NewDecoder(entry[1:])
	raw, err := d.Raw()
	if err != nil {
		return formUnknown, nil
	}
	var v value
	v.decode(raw)
	for f := formSelector; int(f) < len(forms); f++ {
		if (v.kind == kindString && string(v.bytes) == forms[f].descriptor) || ((v.kind == kindInt || v.kind == kindLong) && v.bits == forms[f].code) {
			return f, d.Rest()
		}
	}
	return formUnknown, nil
}

// readText accepts a string, and a symbol or binary that holds UTF-8.
func readText(d *encoding.Decoder) (string, bool) {
	raw, err := d.Raw()
	if err != nil {
		return "", false
	}
	var v value
	v.decode(raw)
	return string(v.bytes), (v.kind == kindString || v.kind == kindBinary) && utf8.Valid(v.bytes)
}

func expressionText(raw []byte) (string, bool) {
	d := encoding.NewDecoder(raw)
	if d.IsNull() {
		return "", true
	}
	return readText(&d)
}

func encodeMap(elements [][]byte) []byte {
	if len(elements) == 0 {
		return nil
	}
	b, mark := encoding.BeginMap(nil)
	return encoding.EndMap(append(b, slices.Concat(elements...)...), mark, len(elements))
}

// A clause is one compiled filter, or one entry of a map filter.
type clause struct {
	root   *node  // nil if the filter is empty
	key    []byte // two encoded values: form and value, or the key and value of an entry
	text   string
	length int    // counts towards MaxLength
	review review // has no tokens for a map

	extended bool // it has syntax that the first release with filters refuses
}

// A compiler collects the clauses of one link, up to the first error.
type compiler struct {
	clauses []clause
	length  int
	err     *Error

	fromClient bool // the filters come from a client; those from a Key must not be rewritten
}

func (c *compiler) add(f form, raw []byte) {
	if c.err != nil {
		return
	}
	var next clause
	if f == formProperties || f == formApplication {
		next, c.err = parseMap(f, raw)
	} else if text, ok := expressionText(raw); ok {
		next, c.err = parseExpression(f, text)
		if c.fromClient && f == formSQL {
			next = next.markConcatenation()
		}
	} else {
		c.err = f.malformed("its value must be a string")
	}
	switch c.length += next.length; {
	case next.root == nil:
	case c.length > MaxLength:
		c.err = formUnknown.tooLong(c.length)
	case len(c.clauses) == MaxEntries:
		c.err = formUnknown.overLimit("a link may have at most %d filters", MaxEntries)
	default:
		c.clauses = append(c.clauses, next)
	}
}

// conjunction joins the n distinct clauses in canonical order, and appends their keys to key.
func conjunction(key []byte, clauses []clause) (_ clause, n int) {
	slices.SortFunc(clauses, func(a, b clause) int { return bytes.Compare(a.key, b.key) })
	clauses = slices.CompactFunc(clauses, func(a, b clause) bool { return bytes.Equal(a.key, b.key) })
	root := &node{op: opAnd}
	var texts []string
	for _, c := range clauses {
		if c.root.op == opOr && len(clauses) > 1 {
			c.text = "(" + c.text + ")"
		}
		root.args = append(root.args, c.root)
		key = append(key, c.key...)
		texts = append(texts, c.text)
	}
	if len(clauses) == 1 {
		root = root.args[0]
	}
	return clause{root: root, key: key, text: strings.Join(texts, " AND ")}, len(clauses)
}
