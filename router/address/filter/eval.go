package filter

import (
	"bytes"
	"cmp"
	"math"
	"time"
)

type op uint8

const (
	opConstant   op = iota
	opField         // value.bytes is the name of an application property
	opNow           // UTC()
	opArithmetic    // args from left to right, each joined by its operator

	// Functions of a string.
	opLower
	opUpper
	opLeft
	opRight
	opSubstring

	// Conditions.
	opAnd
	opOr
	opNot
	opIsNull
	opPresent // the field or application property exists (Message.exists)
	opLike
	opIn
	opEqual
	opNotEqual
	opLess
	opLessEqual
	opGreater
	opGreaterEqual
)

// A node is an expression. Chains of one precedence level are one node, so
// MaxDepth bounds the recursion.
type node struct {
	op       op
	field    field
	operator byte // + - * / %, in an argument of opArithmetic
	sql      bool // follow AMQP SQL where it differs from JMS
	kind     kind // the static type of an opArithmetic (staticKind)
	value    value
	args     []*node
	pattern  pattern
}

// truth is ordered so that AND is min, OR is max and NOT is negation.
type truth int8

const (
	isFalse truth = iota - 1
	isUnknown
	isTrue
)

func truthOf(b bool) truth {
	if b {
		return isTrue
	}
	return isFalse
}

// A step is one node, one piece of a pattern, or this many bytes compared or searched.
const bytesPerStep = 16

// test evaluates n as a condition.
func (m *Message) test(n *node) truth {
	m.steps++
	if m.steps > MaxSteps {
		return isUnknown
	}
	var a, b value
	switch n.op {
	case opAnd:
		t := isTrue
		for i := 0; i < len(n.args) && t != isFalse && m.steps <= MaxSteps; i++ {
			t = min(t, m.test(n.args[i]))
		}
		return t
	case opOr:
		t := isFalse
		for i := 0; i < len(n.args) && t != isTrue && m.steps <= MaxSteps; i++ {
			t = max(t, m.test(n.args[i]))
		}
		return t
	case opNot:
		return -m.test(n.args[0])
	case opPresent:
		return truthOf(m.exists(n.args[0]))
	case opConstant, opField, opNow, opArithmetic, opLower, opUpper, opLeft, opRight, opSubstring:
		m.eval(&a, n)
		if a.kind != kindBool {
			return isUnknown
		}
		return truthOf(a.bits != 0)
	}
	m.eval(&a, n.args[0])
	switch n.op {
	case opIsNull:
		return truthOf(a.kind == kindNull)
	case opLike:
		if a.kind == kindNull || (n.sql && a.kind != kindString) {
			return isUnknown
		}
		return truthOf(a.kind == kindString && n.pattern.match(a.bytes, &m.steps))
	case opIn:
		t := isFalse
		for i := 1; i < len(n.args) && t != isTrue && m.steps <= MaxSteps; i++ {
			m.eval(&b, n.args[i])
			t = max(t, m.compare(opEqual, &a, &b, n.sql))
		}
		return t
	}
	m.eval(&b, n.args[1])
	return m.compare(n.op, &a, &b, n.sql)
}

// eval sets v to the value of n.
func (m *Message) eval(v *value, n *node) {
	m.steps++
	switch n.op {
	case opConstant:
		*v = n.value
	case opField:
		m.read(v, n.field, n.value.bytes)
	case opNow:
		if m.now == 0 {
			m.now = time.Now().UnixMilli()
		}
		*v = longValue(m.now)
	case opArithmetic:
		var b value
		m.eval(v, n.args[0])
		for _, arg := range n.args[1:] {
			if m.steps > MaxSteps {
				return
			}
			switch m.eval(&b, arg); {
			case !n.sql:
				*v = javaArithmetic(arg.operator, v, &b)
			case arg.operator == '+' && v.kind == kindString && b.kind == kindString:
				*v = m.concatenate(v.bytes, b.bytes)
			default:
				*v = sqlArithmetic(arg.operator, v, &b)
			}
		}
	case opLower, opUpper, opLeft, opRight, opSubstring:
		*v = m.function(n)
	default:
		*v = value{}
		if t := m.test(n); t != isUnknown {
			*v = boolValue(t == isTrue)
		}
	}
}

func (m *Message) compare(o op, a, b *value, sql bool) truth {
	switch k := max(a.kind, b.kind); {
	case a.kind == kindNull || b.kind == kindNull:
		return isUnknown
	case a.kind.numeric() && b.kind.numeric():
		switch {
		case k <= kindLong:
			return ordered(o, int64(a.bits), int64(b.bits))
		case k == kindUlong:
			return ordered(o, cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.bits, b.bits)), 0)
		case sql:
			k = kindDouble
		}
		return ordered(o, a.promoted(k), b.promoted(k))
	case a.kind != b.kind || k == kindMismatch:
		return truthOf(sql && o == opNotEqual)
	}
	m.steps += min(len(a.bytes), len(b.bytes)) / bytesPerStep
	switch {
	case o == opEqual || o == opNotEqual:
		return truthOf((a.bits == b.bits && bytes.Equal(a.bytes, b.bytes)) == (o == opEqual))
	case sql && (a.kind == kindString || a.kind == kindBinary):
		return ordered(o, bytes.Compare(a.bytes, b.bytes), 0)
	}
	return isFalse
}

func ordered[T int | int64 | float64](o op, a, b T) truth {
	switch o {
	case opEqual:
		return truthOf(a == b)
	case opNotEqual:
		return truthOf(a != b)
	case opLess:
		return truthOf(a < b)
	case opLessEqual:
		return truthOf(a <= b)
	case opGreater:
		return truthOf(a > b)
	}
	return truthOf(a >= b)
}

func calculate[T int32 | int64 | float32 | float64](operator byte, a, b T) T {
	switch operator {
	case '+':
		return a + b
	case '-':
		return a - b
	case '*':
		return a * b
	}
	return a / b
}

// javaArithmetic applies binary numeric promotion. Integers wrap around, and
// dividing one by zero is unknown.
func javaArithmetic(operator byte, a, b *value) value {
	switch k := max(a.kind, b.kind); {
	case a.kind == kindNull || b.kind == kindNull:
		return value{}
	case !a.kind.numeric() || !b.kind.numeric():
		return value{kind: kindMismatch}
	case k <= kindLong && operator == '/' && b.bits == 0:
		return value{}
	case k == kindInt:
		return intValue(calculate(operator, int32(a.bits), int32(b.bits)))
	case k == kindLong:
		return longValue(calculate(operator, int64(a.bits), int64(b.bits)))
	case k == kindFloat:
		return floatValue(calculate(operator, float32(a.promoted(k)), float32(b.promoted(k))))
	}
	return doubleValue(calculate(operator, a.promoted(kindDouble), b.promoted(kindDouble)))
}

// sqlArithmetic neither wraps nor truncates: quotients, and results beyond the
// range of long, are doubles.
func sqlArithmetic(operator byte, a, b *value) value {
	if !a.kind.numeric() || !b.kind.numeric() {
		return value{}
	}
	x := a.promoted(kindDouble)
	y := b.promoted(kindDouble)
	k := max(a.kind, b.kind)
	switch {
	case operator == '/' && y == 0, operator == '%' && (y == 0 || k > kindUlong):
		return value{}
	case operator == '%':
		r := a.magnitude() % b.magnitude()
		if x < 0 {
			return longValue(-int64(r))
		}
		return ulongValue(r)
	}
	approximate := calculate(operator, x, y)
	if k <= kindLong && operator != '/' {
		// A result that wrapped around is off by a multiple of 2^64.
		if exact := calculate(operator, int64(a.bits), int64(b.bits)); math.Abs(float64(exact)-approximate) < 1<<62 {
			return longValue(exact)
		}
	}
	return doubleValue(approximate)
}

// magnitude is the absolute value of an integer.
func (v *value) magnitude() uint64 {
	if v.kind != kindUlong && int64(v.bits) < 0 {
		return -v.bits
	}
	return v.bits
}
