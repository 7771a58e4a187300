package filter

import (
	"slices"
	"unsafe"

	"sluice/amqp/encoding"
)

// A Filter is a compiled condition. It is immutable. The nil Filter matches
// every message, even an unreadable one.
type Filter struct {
	root     *node
	reads    sections
	usesTime bool
	extended bool
	size     int
	key      string
	text     string
}

// Result is the result of evaluating a Filter.
type Result uint8

const (
	NoMatch Result = iota
	Matched
	TooCostly // abandoned after MaxSteps
	Postponed // abandoned at the end of the budget (Message.Limit)
)

// Upper estimates of the bytes that a filter, and each of its constants, take in a Set.
const (
	setOverhead   = 512
	indexOverhead = 176
	fieldOverhead = 256 // for each further term of an OR, which may need an index of its own
)

func newFilter(clauses []clause) *Filter {
	if len(clauses) == 0 {
		return nil
	}
	key, mark := encoding.BeginList(nil)
	extended := slices.ContainsFunc(clauses, func(c clause) bool { return c.extended })
	c, n := conjunction(key, clauses)
	f := &Filter{root: c.root, text: c.text, extended: extended, key: string(encoding.EndList(c.key, mark, 2*n))}
	f.size = setOverhead + len(f.key) + 2*len(f.text)
	f.survey(f.root)
	return f
}

// survey records in f which sections the expression n reads, whether it depends on time, and how much memory it takes.
func (f *Filter) survey(n *node) {
	f.size += int(unsafe.Sizeof(*n)) + cap(n.value.bytes) + cap(n.args)*int(unsafe.Sizeof(n)) + cap(n.pattern)*int(unsafe.Sizeof(segment{}))
	for _, s := range n.pattern {
		f.size += cap(s) * int(unsafe.Sizeof(piece{}))
		for _, p := range s {
			f.size += cap(p.literal)
		}
	}
	switch n.op {
	case opField:
		f.reads |= n.field.section()
		f.usesTime = f.usesTime || n.field == fieldTTL || n.field&^asJMS == fieldDeliveryCount
	case opNow:
		f.usesTime = true
	case opOr:
		f.size += (len(n.args) - 1) * fieldOverhead
	case opEqual, opIn:
		f.size += (len(n.args) - 1) * indexOverhead
	case opLess, opLessEqual, opGreater, opGreaterEqual:
		f.size += indexOverhead
	case opLike:
		f.size += indexOverhead + len(n.pattern[0][0].literal)
	}
	for _, arg := range n.args {
		f.survey(arg)
	}
}

// Match evaluates f. A filter that reads a malformed section does not match.
func (f *Filter) Match(m *Message) Result {
	if f == nil {
		return Matched
	}
	t := isFalse
	m.steps = 0
	if m.load(f.reads) {
		m.steps = MaxSteps - m.left(MaxSteps) // so that one comparison checks both limits
		began := m.steps
		m.scratch = m.scratch[:0]
		t = m.test(f.root)
		m.spent += m.steps - began
	}
	switch {
	case m.Exhausted():
		return Postponed
	case m.steps > MaxSteps:
		return TooCostly
	case t == isTrue:
		return Matched
	}
	return NoMatch
}

// String describes f for people; nil is empty.
func (f *Filter) String() string {
	if f == nil {
		return ""
	}
	return f.text
}

// Size estimates the bytes of memory that f takes, including its entries in a Set.
func (f *Filter) Size() int {
	if f == nil {
		return 0
	}
	return f.size
}

// UsesTime reports whether f reads the clock or a field that changes in transit,
// so that another router could get a different result for the same message.
func (f *Filter) UsesTime() bool { return f != nil && f.usesTime }

// Portable reports whether every release with filters can Decode the Key of f. The first such release refuses names in
// double quotes, most functions, and string constants in sums. It ignores a summary that has such a filter, which is safe,
// but it would ignore a shared subscription too.
func (f *Filter) Portable() bool { return f == nil || !f.extended }
