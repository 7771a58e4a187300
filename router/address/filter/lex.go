package filter

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

type tokenKind uint8

const (
	tokenEnd tokenKind = iota
	tokenSymbol
	tokenString
	tokenQuotedName // in double quotes, in a selector
	tokenKeyword
	tokenName
	tokenNumber
)

type token struct {
	kind   tokenKind
	text   string // as written; keywords in upper case
	offset int
	sign   bool // the parser found it to be a unary operator
}

const whiteSpace = " \t\f\r\n"

var keywords = []string{"NULL", "TRUE", "FALSE", "NOT", "AND", "OR", "BETWEEN", "LIKE", "IN", "IS", "ESCAPE"}

// isNameStart and isNamePart follow Java's identifiers.
func isNameStart(r rune) bool { return unicode.In(r, unicode.L, unicode.Nl, unicode.Sc, unicode.Pc) }

func isNamePart(r rune) bool {
	return isNameStart(r) || unicode.In(r, unicode.Nd, unicode.Mc, unicode.Mn, unicode.Cf)
}

// isIdentifier reports whether a name needs no quotes.
func isIdentifier(name string) bool {
	first, _ := utf8.DecodeRuneInString(name)
	reserved := func(word string) bool { return strings.EqualFold(word, name) }
	return isNameStart(first) && strings.TrimFunc(name, isNamePart) == "" && !slices.ContainsFunc(keywords, reserved) && !reserved("INF") && !reserved("NAN")
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// lex reads the token that follows offset.
func (p *parser) lex(offset int) token {
	s := strings.TrimLeft(p.text[offset:], whiteSpace)
	t := token{offset: len(p.text) - len(s)}
	afterName := t.offset == offset && len(p.taken) > 0 && p.taken[len(p.taken)-1].kind == tokenName
	switch r, _ := utf8.DecodeRuneInString(s); {
	case s == "":
	case r == '\'' || (p.sql && r == '"'):
		t.kind, t.text = tokenString, s[:p.quotedLen(t, s, s[0])]
	case r == '"':
		t.kind, t.text = tokenQuotedName, s[:p.quotedLen(t, s, s[0])]
	case isDigit(s[0]) || (r == '.' && len(s) > 1 && isDigit(s[1])):
		t.kind, t.text = tokenNumber, s[:numberLen(s)]
	case isNameStart(r) || (p.sql && r == '[' && !afterName):
		n := len(s) - len(strings.TrimLeftFunc(s, func(r rune) bool { return isNamePart(r) || (p.sql && r == '.') }))
		if strings.HasPrefix(s[n:], "[") && (n == 0 || s[n-1] == '.') {
			n += p.quotedLen(t, s[n:], ']')
		}
		t.kind = tokenName
		t.text = s[:n]
		// The lengths differ for letters such as ı, whose upper case is ASCII.
		if upper := strings.ToUpper(t.text); len(upper) == n && slices.Contains(keywords, upper) {
			t.kind = tokenKeyword
			t.text = upper
		}
	case strings.HasPrefix(s, "!=") && !p.sql:
		p.fail(t, "write <> for !=")
	case strings.HasPrefix(s, "=="):
		p.fail(t, "write = for ==")
	case len(s) > 1 && comparisons[s[:2]] != 0:
		t.kind = tokenSymbol
		t.text = s[:2]
	case strings.ContainsRune("=<>+-*/(),", r) || (p.sql && r == '%'):
		t.kind = tokenSymbol
		t.text = s[:1]
	default:
		p.fail(t, "unexpected character %q%s", r, p.remedy(s, afterName))
	}
	return t
}

// remedy returns advice for an error message: how to rewrite s, which begins with an unexpected character.
func (p *parser) remedy(s string, afterName bool) string {
	switch r, _ := utf8.DecodeRuneInString(s); {
	case strings.HasPrefix(s, "&&"):
		return "; write AND"
	case strings.HasPrefix(s, "||") && p.sql:
		return "; write OR, or + to concatenate strings"
	case strings.HasPrefix(s, "||"):
		return "; write OR (strings cannot be concatenated)"
	case r == '!':
		return "; write NOT"
	case strings.ContainsRune("‘’“”", r):
		return "; put strings in plain single quotes"
	case r == '%':
		return "; selectors have no remainder operator"
	case afterName && p.sql && r == '[':
		return "; elements of lists and maps are not supported"
	case afterName && r != ';', r == '`', r == '[':
		if _, sql := sqlSections[p.lastText()]; sql && !p.sql {
			return "; a field like p.subject needs an SQL filter, or its JMS name, such as JMSType"
		}
		return "; write a name with special characters like " + p.form.name("event.type")
	}
	return ""
}

// quotedLen returns the length of the quoted text that s begins with. Within it,
// the closing character is doubled.
func (p *parser) quotedLen(t token, s string, closing byte) int {
	for i := 1; i < len(s); i++ {
		if s[i] == closing {
			i++
			if i == len(s) || s[i] != closing {
				return i
			}
		}
	}
	p.fail(t, "the closing %c is missing", closing)
	return 0
}

func unquote(s string) string {
	closing := s[len(s)-1:]
	return strings.ReplaceAll(s[1:len(s)-1], closing+closing, closing)
}

// numberLen returns the length of the longest prefix of s that could belong to a number; parseNumber validates it.
func numberLen(s string) int {
	exponent := byte('e')
	if len(s) > 1 && s[1]|0x20 == 'x' {
		exponent = 'p'
	}
	for i, r := range s {
		exponentSign := (r == '+' || r == '-') && s[i-1]|0x20 == exponent
		if !isNamePart(r) && r != '.' && !exponentSign {
			return i
		}
	}
	return len(s)
}

// compact joins tokens with only the spaces that are needed, so the result is
// never longer than the original.
func compact(tokens []token) string {
	return join(tokens, func(a, b token) bool {
		return a.kind >= tokenKeyword && b.kind >= tokenKeyword && !strings.HasSuffix(a.text, "]") && b.text[0] != '[' &&
			b.offset > a.offset+len(a.text)
	})
}

// pretty joins tokens for people.
func pretty(tokens []token) string {
	return join(tokens, func(a, b token) bool {
		call := a.kind == tokenName && b.text == "("
		return !call && !a.sign && a.text != "(" && b.text != ")" && b.text != ","
	})
}

func join(tokens []token, space func(a, b token) bool) string {
	var s strings.Builder
	for i, t := range tokens {
		if i > 0 && space(tokens[i-1], t) {
			s.WriteByte(' ')
		}
		s.WriteString(t.text)
	}
	return s.String()
}

// lastText is the text of the token before the present position; empty at the start.
func (p *parser) lastText() string {
	if p.tok.text != "" || len(p.taken) == 0 {
		return p.tok.text
	}
	return p.taken[len(p.taken)-1].text
}
