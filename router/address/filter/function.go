package filter

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// stringFunctions are the string functions of AMQP SQL, each with the number of integer arguments that follow the string.
var stringFunctions = map[string]struct {
	op       op
	integers int
}{"LOWER": {opLower, 0}, "UPPER": {opUpper, 0}, "LEFT": {opLeft, 1}, "RIGHT": {opRight, 1}, "SUBSTRING": {opSubstring, 2}}

// call parses the arguments of a function, after the opening parenthesis.
func (p *parser) call(name token) (n *node) {
	upper := strings.ToUpper(name.text)
	p.extended = p.extended || upper != "UTC"
	switch f, onString := stringFunctions[upper]; {
	case upper == "UTC":
		n = p.node(opNow)
	case upper == "DATE":
		n = p.date()
	case upper == "EXISTS":
		at := p.tok
		if n = p.node(opPresent, p.unary()); n.args[0].op != opField {
			p.fail(at, "EXISTS needs a name")
		}
	case onString:
		n = p.node(f.op, p.checked(p.sum, p.requireString))
		for range f.integers {
			p.expect(",")
			n.args = append(n.args, p.checked(p.sum, p.requireCount))
		}
		if f.integers == 0 && p.tok.text == "," {
			p.fail(p.tok, "%s does not support a language tag; remove it", upper)
		}
	default:
		p.fail(name, "the function %.40q is not supported; use DATE, EXISTS, LEFT, LOWER, RIGHT, SUBSTRING, UPPER or UTC", name.text)
		return constant(value{})
	}
	p.expect(")")
	return n
}

func (p *parser) requireString(at token, n *node) *node {
	if k := n.staticKind(); k != kindNull && k != kindString {
		p.fail(at, "expected a string")
	}
	return n
}

func (p *parser) requireCount(at token, n *node) *node {
	if _, ok := n.value.count(); n.op == opConstant && !ok {
		p.fail(at, "expected an integer that is not negative")
	}
	return p.requireNumber(at, n)
}

var dateLayouts = []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", "2006-01-02T15:04", time.DateOnly}

// date parses a constant time, which is in UTC unless it has an offset.
func (p *parser) date() *node {
	at := p.tok
	text := p.string()
	for _, layout := range dateLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return constant(longValue(t.UnixMilli()))
		}
	}
	p.fail(at, "DATE needs a time such as '2030-01-31' or '2030-01-31T12:00:00Z'")
	return constant(value{})
}

// count converts a non-negative integer to an int. It caps the result at MaxSteps, which is longer than any string that a
// filter can process.
func (v *value) count() (n int, ok bool) {
	return int(min(v.bits, MaxSteps)), v.kind == kindUlong || ((v.kind == kindInt || v.kind == kindLong) && int64(v.bits) >= 0)
}

// exists reports whether a field has a value, or an application property is there, even as null.
func (m *Message) exists(n *node) bool {
	if n.field == fieldApplication {
		return m.property(n.value.bytes) != span{}
	}
	var v value
	if s := m.fields[n.field]; s.end > s.start {
		v.decode(m.bytes(s))
	}
	return v.kind != kindNull
}

// process charges a step for each of n bytes, which also bounds Message.scratch, and reports whether the filter goes on.
func (m *Message) process(n int) bool {
	m.steps += n
	return m.steps <= MaxSteps
}

// function evaluates one of the stringFunctions. It is null unless the arguments have the right types.
func (m *Message) function(n *node) value {
	var s, arg value
	var counts [2]int
	m.eval(&s, n.args[0])
	if s.kind != kindString {
		return value{}
	}
	for i, each := range n.args[1:] {
		var ok bool
		m.eval(&arg, each)
		if counts[i], ok = arg.count(); !ok {
			return value{}
		}
	}
	if !m.process(len(s.bytes)) {
		return value{}
	}
	switch n.op {
	case opLower:
		return m.mapCase(s.bytes, unicode.ToLower)
	case opUpper:
		return m.mapCase(s.bytes, unicode.ToUpper)
	case opLeft:
		return stringValue(firstRunes(s.bytes, counts[0]))
	case opRight:
		return stringValue(afterRunes(s.bytes, utf8.RuneCount(s.bytes)-counts[0]))
	}
	if counts[0] == 0 { // positions begin at 1
		return value{}
	}
	return stringValue(firstRunes(afterRunes(s.bytes, counts[0]-1), counts[1]))
}

func afterRunes(b []byte, n int) []byte {
	for ; n > 0 && len(b) > 0; n-- {
		_, size := utf8.DecodeRune(b)
		b = b[size:]
	}
	return b
}

func firstRunes(b []byte, n int) []byte { return b[:len(b)-len(afterRunes(b, n))] }

func (m *Message) mapCase(b []byte, to func(rune) rune) value {
	start := len(m.scratch)
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		if mapped := to(r); mapped != r {
			m.scratch = utf8.AppendRune(m.scratch, mapped)
		} else {
			m.scratch = append(m.scratch, b[:size]...)
		}
		b = b[size:]
	}
	return stringValue(m.scratch[start:])
}

func (m *Message) concatenate(a, b []byte) value {
	if !m.process(len(a) + len(b)) {
		return value{}
	}
	start := len(m.scratch)
	m.scratch = append(append(m.scratch, a...), b...)
	return stringValue(m.scratch[start:])
}

// sumKind is the static kind of a chain of arithmetic operators: in SQL, + also concatenates strings.
func (n *node) sumKind() kind {
	k := kindNull
	for i, arg := range n.args {
		if !n.sql || (i > 0 && arg.operator != '+') {
			return kindDouble
		}
		k = max(k, arg.staticKind())
	}
	if k.numeric() {
		return kindDouble
	}
	return k
}

// checkOperands checks that the operands of a chain of arithmetic operators are numbers, or strings if the chain is a
// concatenation. The slice at has the first token of each operand.
func (p *parser) checkOperands(n *node, at []token) {
	require := p.requireNumber
	n.kind = n.sumKind()
	if n.kind == kindString {
		require = p.requireString
		p.extended = true
	}
	for i, arg := range n.args {
		require(at[i], arg)
	}
}

// markConcatenation adds an empty string to a sum of names that is used as a string. The first release with filters would
// take that sum for numbers and drop the subscriber's messages. With the empty string it refuses the filter, and forwards
// the messages.
func (c clause) markConcatenation() clause {
	r := c.review
	for i, t := range r.tokens {
		if c.extended || !r.concatenates(i) {
			continue
		}
		marked, err := parseExpression(formSQL, r.text[:t.offset]+"''+"+r.text[t.offset:])
		if err == nil {
			marked.review = r
			return marked
		}
		break
	}
	return c
}
