package filter

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// A Mistake is a part of a legal expression that probably does not express its author's intent.
type Mistake struct {
	Wrong, Right string // the part, and its suggested replacement, if there is one
	Why          string // how Wrong is read
	Certain      bool   // the result of Wrong does not depend on the message
}

// ReviewSelector returns the likely mistake in a JMS selector. It returns nil if there is none, or if the selector is invalid.
func ReviewSelector(text string) *Mistake {
	c, err := parseExpression(formSelector, text)
	if err != nil {
		return nil
	}
	return c.review.mistake()
}

// A review searches the tokens of a well-formed expression for likely mistakes. Only the filters that people write are reviewed: a
// review has no influence on the meaning of a Key.
type review struct {
	form   form
	text   string
	tokens []token
}

// A phrase is consecutive tokens.
type phrase []token

func (p phrase) start() int { return p[0].offset }
func (p phrase) end() int   { return p[len(p)-1].offset + len(p[len(p)-1].text) }

func (p phrase) is(k tokenKind) bool { return len(p) == 1 && p[0].kind == k }
func (p phrase) isName() bool        { return p.is(tokenName) || p.is(tokenQuotedName) }
func (p phrase) isLiteral() bool     { return p.is(tokenString) || p.is(tokenNumber) || p.is(tokenKeyword) }

// compact is p without white space.
func (p phrase) compact() string { return join(p, func(_, _ token) bool { return false }) }

// hyphenated reports whether p is written like one word with hyphens.
func (p phrase) hyphenated() bool { return len(p) > 1 && len(p.compact()) == p.end()-p.start() }

// A comparison is a predicate with simple operands: one token each, or words joined by minus signs.
type comparison struct {
	left, right phrase // right is nil if it is not simple
	operator    string // without NOT
	all         phrase // up to the end of right, or else of the operator
	rest        []token
}

func (c *comparison) equality() bool {
	return c.operator == "=" || c.operator == "<>" || c.operator == "!="
}

func textAt(tokens []token, i int) string {
	if i < len(tokens) {
		return tokens[i].text
	}
	return ""
}

// words returns the names and numbers, joined by operator, that tokens begin with.
func words(tokens []token, operator string) phrase {
	word := func(i int) bool { return i < len(tokens) && tokens[i].kind >= tokenName }
	if !word(0) {
		return nil
	}
	n := 1
	for textAt(tokens, n) == operator && word(n+1) {
		n += 2
	}
	return tokens[:n]
}

func simpleOperand(tokens []token) phrase {
	switch text := textAt(tokens, 0); {
	case text == "":
		return nil
	case text == "TRUE", text == "FALSE", tokens[0].kind == tokenString, tokens[0].kind == tokenQuotedName:
		return tokens[:1]
	}
	return words(tokens, "-")
}

func beginsPredicate(tokens []token, i int) bool {
	return i == 0 || slices.Contains([]string{"(", "AND", "OR", "NOT"}, tokens[i-1].text)
}

// comparisonAt returns the comparison that tokens begin with; nil if there is none.
func comparisonAt(tokens []token) *comparison {
	c := comparison{left: simpleOperand(tokens)}
	n := len(c.left)
	if textAt(tokens, n) == "NOT" {
		n++
	}
	c.operator = textAt(tokens, n)
	if c.left == nil || (comparisons[c.operator] == 0 && !slices.Contains([]string{"IS", "IN", "LIKE", "BETWEEN"}, c.operator)) {
		return nil
	}
	n++
	if right := simpleOperand(tokens[n:]); slices.Contains([]string{"", ")", "AND", "OR", "ESCAPE"}, textAt(tokens, n+len(right))) {
		c.right, n = right, n+len(right)
	}
	c.all = tokens[:n]
	c.rest = tokens[n:]
	return &c
}

func (r *review) source(p phrase) string { return r.text[p.start():p.end()] }

// replace returns a Mistake about the phrase whole, whose correction is to replace part with text.
func (r *review) replace(whole, part phrase, text, why string) *Mistake {
	return &Mistake{Wrong: strings.Clone(r.source(whole)), Right: r.text[whole.start():part.start()] + text + r.text[part.end():whole.end()], Why: why}
}

func certainIf(certain bool, m *Mistake) *Mistake {
	m.Certain = certain
	return m
}

// worse returns the first of two mistakes, unless only the second is certain. Either may be nil.
func worse(first, second *Mistake) *Mistake {
	if second != nil && second.Certain && (first == nil || !first.Certain) {
		return second
	}
	return cmp.Or(first, second)
}

// mistake returns the worst mistake; nil if there is none.
func (r *review) mistake() (m *Mistake) {
	checks := [...]func(*comparison) *Mistake{
		r.hyphenatedName, r.stringAsName, r.nameAsString, r.headerName, r.headerValue, r.wildcard, r.reversedRange, r.contradiction,
	}
	for i := range r.tokens {
		m = worse(m, r.tokenMistake(i))
		if !beginsPredicate(r.tokens, i) {
			continue
		}
		if c := comparisonAt(r.tokens[i:]); c != nil {
			for _, check := range checks {
				m = worse(m, check(c))
			}
		}
	}
	return m
}

// name spells the name of an application property.
func (f form) name(name string) string {
	switch {
	case isIdentifier(name):
		return name
	case f == formSQL:
		return "[" + strings.NewReplacer("[", "[[", "]", "]]").Replace(name) + "]"
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

func (r *review) hyphenatedName(c *comparison) *Mistake {
	name := c.left.compact()
	if len(c.left) == 1 || c.left[0].kind != tokenName || strings.Contains(name, "[") {
		return nil
	}
	if qualifier, key, _ := strings.Cut(name, "."); sqlSections[qualifier] == inApplication {
		name = key
	}
	notNumeric := c.right.is(tokenString) || c.right.is(tokenKeyword)
	oneWord := c.left.hyphenated() && slices.ContainsFunc(c.left[1:], func(t token) bool { return t.kind == tokenName })
	if !notNumeric && !oneWord {
		return nil
	}
	return certainIf(notNumeric, r.replace(c.all, c.left, r.form.name(name), "is a subtraction"))
}

func (r *review) stringAsName(c *comparison) *Mistake {
	constant := c.right.isLiteral() || c.operator == "IS" || (c.operator == "IN" && !slices.ContainsFunc(c.rest, func(t token) bool { return t.kind == tokenName }))
	if !c.left.is(tokenString) || !constant || c.left.compact() == c.right.compact() { // 'a' = 'a' is a way to write TRUE
		return nil
	}
	return certainIf(c.operator != "BETWEEN", r.replace(c.all, c.left, r.form.name(unquote(c.left[0].text)), "tests a string instead of a property"))
}

func (r *review) nameAsString(c *comparison) *Mistake {
	if !c.equality() || !c.left.isName() || c.right == nil {
		return nil
	}
	const why = "compares two properties"
	left := c.left.compact()
	right := c.right.compact()
	switch _, header := jmsFields[right]; {
	case c.right.is(tokenQuotedName):
		return r.replace(c.all, c.right, quote([]byte(unquote(right))), why)
	case header, c.right.is(tokenName) && !isIdentifier(right):
	case c.right.is(tokenName) && c.left.is(tokenQuotedName) && isIdentifier(unquote(left)):
		return r.replace(c.all, c.left, quote([]byte(unquote(left))), why)
	case c.right.is(tokenName):
		return r.replace(c.all, c.right, quote([]byte(right)), why)
	case c.right.hyphenated() && (len(c.right) > 3 || c.right[2].kind == tokenName): // such as eu-west or 2030-01-31, but not n-1
		return r.replace(c.all, c.right, quote([]byte(right)), "compares with a subtraction")
	}
	return nil
}

// sqlSpellings are the fields of an SQL filter that stand for JMS header fields.
var sqlSpellings = map[string]string{
	"JMSPriority": "h.priority", "JMSMessageID": "p.message_id", "JMSCorrelationID": "p.correlation_id", "JMSTimestamp": "p.creation_time",
	"JMSType": "p.subject", "JMSXGroupID": "p.group_id", "JMSXGroupSeq": "p.group_sequence",
}

func (r *review) headerName(c *comparison) *Mistake {
	if !c.left.is(tokenName) {
		return nil
	}
	for name := range jmsFields {
		right := name
		if r.form == formSQL {
			right = sqlSpellings[name]
		}
		if written := c.left[0].text; right != "" && written != right && strings.EqualFold(written, name) {
			return r.replace(c.all, c.left, right, "names an application property")
		}
	}
	return nil
}

// standardField returns the field of the header or the properties that p names.
func (r *review) standardField(p phrase) (f field, ok bool) {
	if !p.is(tokenName) {
		return 0, false
	}
	if r.form == formSelector {
		f, ok = jmsFields[p[0].text]
		return f, ok
	}
	qualifier, name, _ := strings.Cut(p[0].text, ".")
	return standardField(sqlSections[qualifier], strings.ReplaceAll(name, "_", "-"))
}

var (
	numericFields = []field{fieldPriority, fieldTTL, fieldDeliveryCount, fieldAbsoluteExpiryTime, fieldCreationTime, fieldGroupSequence}
	stringFields  = []field{fieldSubject, fieldGroupID, fieldReplyToGroupID, asJMS | fieldCorrelationID, asJMS | fieldUserID}
)

// headerValue finds constants that a standard field can never equal.
func (r *review) headerValue(c *comparison) *Mistake {
	f, ok := r.standardField(c.left)
	if !ok || !c.right.isLiteral() || comparisons[c.operator] == 0 {
		return nil
	}
	value, isString := c.right[0].text, c.right.is(tokenString)
	if isString {
		value = unquote(value)
	}
	var right, why string
	switch number, err := strconv.ParseInt(value, 10, 64); {
	case f == jmsFields["JMSDeliveryMode"] && value != "PERSISTENT" && value != "NON_PERSISTENT":
		right = "'PERSISTENT'"
		why = "uses neither 'PERSISTENT' nor 'NON_PERSISTENT'"
		if value == "1" || value == "FALSE" || strings.HasPrefix(strings.ToUpper(value), "NON") {
			right = "'NON_PERSISTENT'"
		}
	case f == asJMS|fieldMessageID && !strings.HasPrefix(value, "ID:"):
		right = quote([]byte(idNoPrefix + value))
		why = "lacks the prefix that every JMS message ID has"
	case slices.Contains(numericFields, f&^asJMS) && isString && err == nil:
		right = strconv.FormatInt(number, 10)
		why = "compares a number with a string"
	case slices.Contains(stringFields, f) && !isString:
		right = quote([]byte(value))
		why = "compares a string with another type"
	default:
		return nil
	}
	m := certainIf(true, r.replace(c.all, c.right, right, why))
	if !c.equality() && right[0] == '\'' && r.form == formSelector { // strings have no order there
		m.Right = r.source(c.left) + " = " + right
	}
	return m
}

func (r *review) wildcard(c *comparison) *Mistake {
	if !c.right.is(tokenString) || textAt(c.rest, 0) == "ESCAPE" {
		return nil
	}
	pattern := c.right[0].text
	percentage := len(pattern) > 3 && isDigit(pattern[len(pattern)-3])
	switch {
	case c.operator == "LIKE" && strings.ContainsAny(pattern, "*?") && !strings.Contains(pattern, "%"):
		return r.replace(c.all, c.right, strings.NewReplacer("*", "%", "?", "_").Replace(pattern), "takes * and ? literally")
	case c.operator == "=" && c.left.isName() && len(pattern) > 3 && (pattern[1] == '%' || (strings.HasSuffix(pattern, "%'") && !percentage)):
		return &Mistake{Wrong: strings.Clone(r.source(c.all)), Right: r.source(c.left) + " LIKE " + pattern, Why: "takes % literally"}
	}
	return nil
}

func (r *review) reversedRange(c *comparison) *Mistake {
	if c.operator != "BETWEEN" || !c.right.is(tokenNumber) {
		return nil
	}
	next := simpleOperand(c.rest[1:])
	if !next.is(tokenNumber) || !slices.Contains([]string{"", ")", "AND", "OR"}, textAt(c.rest, 2)) {
		return nil
	}
	low, _ := parseNumber(c.right[0].text, false, r.form == formSQL)
	high, _ := parseNumber(next[0].text, false, r.form == formSQL)
	if new(Message).compare(opGreater, &low, &high, r.form == formSQL) != isTrue {
		return nil
	}
	return certainIf(true, r.replace(slices.Concat(c.all, c.rest[:2]), slices.Concat(c.right, c.rest[:2]), next[0].text+" AND "+c.right[0].text, "is an empty range"))
}

func (r *review) contradiction(c *comparison) *Mistake {
	if c.operator != "=" || !c.left.isName() || !c.right.isLiteral() || textAt(c.rest, 0) != "AND" {
		return nil
	}
	next := comparisonAt(c.rest[1:])
	if next == nil || next.operator != "=" || next.left.compact() != c.left.compact() || !next.right.isLiteral() || next.right.compact() == c.right.compact() {
		return nil
	}
	return r.replace(slices.Concat(c.all, next.all), c.rest[:1], "OR", "requires two values at once")
}

// tokenMistake returns the mistake at token i, if any, of the kinds that may occur anywhere in an expression.
func (r *review) tokenMistake(i int) *Mistake {
	t := r.tokens[i]
	one := phrase(r.tokens[i : i+1])
	switch decimal := strings.TrimLeft(t.text, "0"); {
	case t.kind == tokenNumber && r.form == formSelector && decimal != t.text && len(decimal) > 1 && len(decimal) < 19 && strings.Trim(decimal, "01234567") == "":
		return r.replace(one, one, decimal, "is an octal number")
	case t.kind == tokenName && r.form == formSQL && slices.Contains([]string{"CURRENT_TIMESTAMP", "CURRENT_TIME", "CURRENT_DATE"}, t.text):
		return r.replace(one, one, "UTC()", "names an application property")
	case t.text == "-" && !t.sign && strings.HasPrefix(r.text[t.offset:], "--") && i+3 == len(r.tokens) && r.tokens[i+2].kind == tokenName:
		return r.replace(r.tokens[i-1:], r.tokens[i-1:], r.tokens[i-1].text, "has two minus signs, not a comment")
	case r.form == formSelector && r.concatenates(i):
		return &Mistake{Wrong: strings.Clone(r.source(words(r.tokens[i:], "+"))), Why: "adds numbers, and does not concatenate strings", Certain: true}
	}
	return nil
}

// unsupported refuses the parts of AMQP SQL that are not implemented and would parse as something else.
func (r *review) unsupported() *Error {
	if r.form != formSQL {
		return nil
	}
	for _, t := range r.tokens {
		if t.kind == tokenName && (strings.EqualFold(t.text, "INF") || strings.EqualFold(t.text, "NAN")) {
			return r.form.malformed("the constants INF and NAN are not supported; for a property of that name, write [%s]", t.text).at(r.text, t)
		}
	}
	return nil
}

// concatenates reports whether a sum of names begins at token i, and is used as a string.
func (r *review) concatenates(i int) bool {
	if i > 0 && r.tokens[i-1].text == "+" {
		return false
	}
	sum := words(r.tokens[i:], "+")
	if len(sum) < 3 || slices.ContainsFunc(sum, func(t token) bool { return t.kind == tokenNumber }) {
		return false
	}
	if i >= 2 && comparisons[r.tokens[i-1].text] != 0 && r.tokens[i-2].kind == tokenString {
		return true
	}
	predicate := false
	for _, t := range r.tokens[i+len(sum):] {
		switch {
		case comparisons[t.text] != 0, t.text == "LIKE", t.text == "IN", t.text == "BETWEEN":
			predicate = true
		case t.text != ")" && t.text != "(" && t.text != "NOT":
			return predicate && t.kind == tokenString
		}
	}
	return false
}
