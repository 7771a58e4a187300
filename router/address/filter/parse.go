package filter

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"sluice/amqp/encoding"
)

// A parser reads a selector or an SQL expression by recursive descent:
//
//	or        = and {OR and}
//	and       = not {AND not}
//	not       = NOT not | predicate
//	predicate = sum [comparison sum | IS [NOT] NULL | [NOT] BETWEEN sum AND sum
//	                 | [NOT] IN "(" sum {"," sum} ")" | [NOT] LIKE string [ESCAPE string]]
//	sum       = product {("+" | "-") product}
//	product   = unary {("*" | "/" | "%") unary}
//	unary     = ("+" | "-") unary | literal | name | name "(" [sum {"," sum}] ")" | "(" or ")"
//
// After the first error it sees only the end of the input, and so unwinds.
type parser struct {
	form  form
	sql   bool
	text  string
	tok   token   // the next token
	taken []token // the tokens that have been consumed
	depth int
	err   *Error

	extended bool // the text has syntax that the first release with filters refuses
}

var comparisons = map[string]op{
	"=": opEqual, "<>": opNotEqual, "!=": opNotEqual, "<": opLess, "<=": opLessEqual, ">": opGreater, ">=": opGreaterEqual,
}

func blank(text string) bool { return strings.TrimSpace(text) == "" }

func parseExpression(f form, text string) (clause, *Error) {
	switch {
	case blank(text):
		return clause{}, nil
	case len(text) > MaxLength:
		return clause{}, f.tooLong(len(text))
	case !utf8.ValidString(text):
		return clause{}, f.malformed("it is not UTF-8")
	}
	p := &parser{form: f, sql: f == formSQL, text: text}
	p.advance(0)
	first := p.tok
	root := p.or()
	if p.tok.kind != tokenEnd {
		p.expected("an operator or the end")
	}
	p.requireCondition(first, root)
	if p.err != nil {
		return clause{}, p.err
	}
	return clause{root: root, key: encoding.AppendString(f.tag(), compact(p.taken)), text: pretty(p.taken), length: len(text), extended: p.extended, review: review{f, text, p.taken}}, nil
}

func (p *parser) fail(at token, format string, args ...any) {
	p.failWith(at, p.form.malformed(format, args...))
}

func (p *parser) failWith(at token, err *Error) {
	if p.err == nil {
		p.err, p.tok = err.at(p.text, at), token{}
	}
}

func (p *parser) expected(what string) {
	if p.tok.kind == tokenEnd {
		p.fail(p.tok, "expected %s, found the end", what)
	} else {
		p.fail(p.tok, "expected %s, found %.40q", what, p.tok.text)
	}
}

func (p *parser) advance(offset int) {
	if t := p.lex(offset); p.err == nil {
		p.tok = t
	}
}

func (p *parser) take() token {
	t := p.tok
	p.taken = append(p.taken, t)
	p.advance(t.offset + len(t.text))
	return t
}

func (p *parser) accept(text string) bool {
	if p.tok.text != text {
		return false
	}
	p.take()
	return true
}

func (p *parser) expect(text string) {
	if !p.accept(text) {
		p.expected(strconv.Quote(text))
	}
}

func (p *parser) node(o op, args ...*node) *node { return &node{op: o, sql: p.sql, args: args} }

func constant(v value) *node { return &node{op: opConstant, value: v} }

func applicationProperty(name string) *node {
	return &node{op: opField, field: fieldApplication, value: stringValue([]byte(name))}
}

func (p *parser) nested(opening token, parse func() *node) *node {
	p.depth++
	if p.depth > MaxDepth {
		p.failWith(opening, p.form.overLimit("it is nested more than %d deep", MaxDepth))
	}
	n := parse()
	p.depth--
	return n
}

// staticKind is kindNull if the type depends on the message, and some numeric
// kind for every number.
func (n *node) staticKind() kind {
	switch n.op {
	case opConstant:
		return n.value.kind
	case opField:
		return kindNull
	case opNow:
		return kindDouble
	case opArithmetic:
		return n.kind
	case opLower, opUpper, opLeft, opRight, opSubstring:
		return kindString
	}
	return kindBool
}

func (p *parser) requireCondition(at token, n *node) *node {
	if k := n.staticKind(); (k != kindNull && k != kindBool) || n.op == opArithmetic {
		p.fail(at, "expected a condition, such as color = 'red'")
	}
	return n
}

func (p *parser) requireNumber(at token, n *node) *node {
	if k := n.staticKind(); k == kindString && !p.sql {
		p.fail(at, "arithmetic needs numbers; strings cannot be concatenated")
	} else if k != kindNull && !k.numeric() {
		p.fail(at, "arithmetic needs numbers")
	}
	return n
}

func (p *parser) requireOrdered(at token, n *node) *node {
	if k := n.staticKind(); k == kindBool || (k == kindString && !p.sql) {
		p.fail(at, "this value can be compared only with = and <>")
	}
	return n
}

func (p *parser) requireName(at token, n *node, operator string) {
	if n.op != opField && !p.sql {
		p.fail(at, "expected an identifier before %s; write a name with special characters like %s", operator, p.form.name("x-tenant"))
	}
}

// checked parses an operand and checks its type.
func (p *parser) checked(parse func() *node, require func(token, *node) *node) *node {
	at := p.tok
	return require(at, parse())
}

func (p *parser) or() *node  { return p.logical(opOr, "OR", p.and) }
func (p *parser) and() *node { return p.logical(opAnd, "AND", p.not) }

func (p *parser) logical(o op, keyword string, operand func() *node) *node {
	at := p.tok
	n := operand()
	if p.tok.text == keyword {
		n = p.node(o, p.requireCondition(at, n))
	}
	for p.accept(keyword) {
		n.args = append(n.args, p.checked(operand, p.requireCondition))
	}
	return n
}

func (p *parser) not() *node {
	if at := p.tok; p.accept("NOT") {
		return p.nested(at, func() *node { return p.node(opNot, p.checked(p.not, p.requireCondition)) })
	}
	return p.predicate()
}

func (p *parser) predicate() *node {
	at := p.tok
	n := p.sum()
	if o, ok := comparisons[p.tok.text]; ok {
		p.take()
		if o == opEqual || o == opNotEqual {
			return p.node(o, n, p.sum())
		}
		return p.node(o, p.requireOrdered(at, n), p.checked(p.sum, p.requireOrdered))
	}
	is := p.accept("IS")
	negated := p.accept("NOT")
	switch {
	case is:
		p.requireName(at, n, "IS")
		p.expect("NULL")
		n = p.node(opIsNull, n)
	case p.accept("BETWEEN"):
		return p.between(p.requireOrdered(at, n), negated)
	case p.accept("IN"):
		p.requireName(at, n, "IN")
		n = p.nested(p.tok, func() *node { return p.in(n) })
	case p.accept("LIKE"):
		p.requireName(at, n, "LIKE")
		n = p.like(n)
	case negated:
		p.expected("BETWEEN, IN or LIKE")
	}
	if negated {
		return p.node(opNot, n)
	}
	return n
}

// between expands as the specification does. For unlike types, NOT BETWEEN is
// therefore not the negation of BETWEEN.
func (p *parser) between(n *node, negated bool) *node {
	low := p.checked(p.sum, p.requireOrdered)
	p.expect("AND")
	high := p.checked(p.sum, p.requireOrdered)
	if negated {
		return p.node(opOr, p.node(opLess, n, low), p.node(opGreater, n, high))
	}
	return p.node(opAnd, p.node(opGreaterEqual, n, low), p.node(opLessEqual, n, high))
}

func (p *parser) in(left *node) *node {
	n := p.node(opIn, left)
	p.expect("(")
	for more := true; more; more = p.accept(",") {
		if p.sql {
			n.args = append(n.args, p.sum())
		} else {
			n.args = append(n.args, constant(stringValue([]byte(p.string()))))
		}
	}
	p.expect(")")
	return n
}

func (p *parser) like(left *node) *node {
	at := p.tok
	escape := rune(noEscape)
	text := p.string()
	if p.accept("ESCAPE") {
		at := p.tok
		if runes := []rune(p.string()); len(runes) == 1 {
			escape = runes[0]
		} else {
			p.fail(at, "ESCAPE needs exactly one character")
		}
	}
	n := p.node(opLike, left)
	var ok bool
	if n.pattern, ok = compilePattern(text, escape); !ok {
		p.fail(at, "the pattern ends with its escape character")
	}
	return n
}

func (p *parser) string() string {
	if p.tok.kind != tokenString {
		p.expected("a string in single quotes")
		return ""
	}
	return unquote(p.take().text)
}

func (p *parser) sum() *node     { return p.arithmetic("+-", p.product) }
func (p *parser) product() *node { return p.arithmetic("*/%", p.unary) }

func (p *parser) atOperator(operators string) bool {
	return p.tok.kind == tokenSymbol && strings.Contains(operators, p.tok.text)
}

func (p *parser) arithmetic(operators string, operand func() *node) *node {
	first := p.tok
	n := operand()
	if !p.atOperator(operators) {
		return n
	}
	n = p.node(opArithmetic, n)
	at := []token{first}
	for p.atOperator(operators) {
		operator := p.take().text[0]
		at = append(at, p.tok)
		arg := operand()
		arg.operator = operator
		n.args = append(n.args, arg)
	}
	p.checkOperands(n, at)
	return n
}

func (p *parser) unary() *node {
	switch at := p.tok; {
	case p.atOperator("+-"):
		p.tok.sign = true
		factor := int32(1)
		if p.take().text == "-" {
			factor = -1
			if p.tok.kind == tokenNumber {
				return p.number(true)
			}
		}
		// Multiplying by an int gives the type, the overflow and the signed zero of Java's unary operators.
		arg := p.nested(at, func() *node { return p.checked(p.unary, p.requireNumber) })
		arg.operator = '*'
		n := p.node(opArithmetic, constant(intValue(factor)), arg)
		n.kind = kindDouble
		return n
	case at.kind == tokenNumber:
		return p.number(false)
	case at.kind == tokenString:
		return constant(stringValue([]byte(p.string())))
	case at.kind == tokenName && p.sql:
		return p.sqlName(p.take())
	case at.kind == tokenName, at.kind == tokenQuotedName:
		return p.jmsName(p.take())
	case p.accept("TRUE"), p.accept("FALSE"):
		return constant(boolValue(at.text == "TRUE"))
	case p.accept("("):
		n := p.nested(at, p.or)
		p.expect(")")
		return n
	case at.text == "NULL":
		p.fail(at, "test for NULL with IS NULL or IS NOT NULL")
	default:
		p.expected("an identifier or a value")
	}
	return constant(value{})
}

func (p *parser) number(negative bool) *node {
	v, err := parseNumber(p.tok.text, negative, p.sql)
	switch {
	case errors.Is(err, strconv.ErrRange):
		p.fail(p.tok, "the number %.40q is out of range", p.tok.text)
	case err != nil && !p.sql && p.tok.text[0] == '0' && strings.Trim(p.tok.text, "0123456789") == "":
		p.fail(p.tok, "the literal %.40q is malformed, since a leading zero makes it octal; remove that, or put a string in single quotes", p.tok.text)
	case err != nil:
		p.fail(p.tok, "the literal %.40q is malformed", p.tok.text)
	default:
		p.take()
	}
	return constant(v)
}

func (p *parser) jmsName(t token) *node {
	if t.kind == tokenQuotedName {
		t.text = unquote(t.text)
		p.extended = true
	}
	if f, ok := jmsFields[t.text]; ok {
		return &node{op: opField, field: f}
	}
	switch t.text {
	case "JMSDestination", "JMSReplyTo", "JMSExpiration", "JMSRedelivered", "JMSDeliveryTime":
		p.fail(t, "JMS does not allow the header field %s in a selector", t.text)
	}
	return applicationProperty(t.text)
}

var sqlSections = map[string]sections{
	"h": inHeader, "header": inHeader,
	"p": inProperties, "properties": inProperties,
	"a": inApplication, "application_properties": inApplication,
}

var unsupportedSections = []string{"d", "delivery_annotations", "m", "message_annotations", "f", "footer"}

func (p *parser) sqlName(t token) *node {
	if p.accept("(") {
		if strings.EqualFold(t.text, "UTC") { // which nests nothing
			return p.call(t)
		}
		return p.nested(t, func() *node { return p.call(t) })
	}
	qualifier, name, qualified := strings.Cut(t.text, ".")
	if !qualified || t.text[0] == '[' {
		qualifier = "a"
		name = t.text
	}
	if strings.HasPrefix(name, "[") {
		name = strings.ReplaceAll(unquote(name), "[[", "[")
	} else if name == "" || strings.Contains(name, ".") {
		qualifier = ""
	}
	in, known := sqlSections[qualifier]
	if in == inApplication {
		return applicationProperty(name)
	}
	f, ok := standardField(in, strings.ReplaceAll(name, "_", "-"))
	if slices.Contains(unsupportedSections, qualifier) {
		p.fail(t, "annotations and the footer are not supported; use h.FIELD, p.FIELD or a.KEY")
	} else if !known {
		p.fail(t, "expected h.FIELD, p.FIELD or a.KEY; put a key with dots in [brackets]")
	} else if !ok {
		p.fail(t, "unknown field %.40q; write names with _, such as p.reply_to or h.delivery_count", t.text)
	}
	return &node{op: opField, field: f}
}
