package config

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"sluice/router/control/files"
)

// parseJSON parses the .json syntax: a list of [section, {attributes}]. Besides
// JSON it takes what Qpid Dispatch takes: comments that begin with "#", and
// commas before a closing bracket.
func parseJSON(src *source, r *reporter) []section {
	j := jsonParser{src: src, report: r, end: len(src.text)}
	v, ok := j.document()
	if !ok {
		return nil
	}
	j.space()
	if j.next < j.end {
		r.mistake(src.at(j.next), "there is text after the sections; remove it")
		return nil
	}
	return sectionsOf(v, r)
}

// sectionsOf makes sections of the forms that JSON and YAML have in common:
//
//	[[section, {attributes}], …]
//	[{section: {attributes}}, …]
//	{section: {attributes}, section: [{attributes}, …]}
func sectionsOf(v value, r *reporter) []section {
	var sections []section
	switch v.kind {
	case mapValue:
		if r.confByAnyName { // a mesh configuration
			sections, v.attrs = shownSections(v.attrs, r)
		}
		for _, a := range v.attrs {
			sections = namedSections(sections, a.name, a.pos, a.value, r)
		}
	case listValue:
		for _, item := range v.items {
			switch {
			case item.kind == listValue && len(item.items) == 2 && item.items[0].kind == textValue:
				sections = namedSections(sections, item.items[0].text, item.items[0].pos, item.items[1], r)
			case item.kind == mapValue && len(item.attrs) == 1:
				a := item.attrs[0]
				sections = namedSections(sections, a.name, a.pos, a.value, r)
			default:
				r.mistake(item.pos, "a section must have the form [NAME, {ATTRIBUTES}]")
			}
		}
	case nullValue: // a file of comments
	default:
		r.mistake(v.pos, "a configuration must be a list or a map of sections, but is %s", v.kind)
	}
	return sections
}

const noAttributes = "%s must have a map of attributes, but has %s"

func namedSections(to []section, name string, pos Position, v value, r *reporter) []section {
	switch v.kind {
	case mapValue:
		return append(to, section{name: name, pos: pos, attrs: v.attrs})
	case nullValue:
		return append(to, section{name: name, pos: pos})
	case listValue:
		if len(v.items) == 0 {
			return append(to, section{name: name, pos: pos, none: true})
		}
		for _, item := range v.items {
			switch item.kind {
			case mapValue:
				to = append(to, section{name: name, pos: item.pos, attrs: item.attrs})
			default:
				r.mistake(item.pos, noAttributes, name, item.kind)
			}
		}
		return to
	}
	r.mistake(v.pos, noAttributes, name, v.kind)
	return to
}

// maxDepth is how deep values may be nested. The deepest valid one has four
// levels; the rest keeps a hostile file from exhausting the stack.
const maxDepth = files.MaxDepth

const tooDeep = "lists and maps cannot be nested more than %d levels deep"

// jsonParser parses JSON in src.text[next:end] and keeps positions. It is not
// encoding/json, because that has no positions of values and none of the
// leniencies.
type jsonParser struct {
	src    *source
	report *reporter
	next   int
	end    int
	dryRun bool // check syntax and limits, but keep no values
	values int
	secret bool // the latest name is that of a password, so errors must not quote what follows
}

// fail reports a syntax error at the next byte.
func (j *jsonParser) fail(expected string) bool {
	rest, pos := j.src.text[j.next:j.end], j.src.at(j.next)
	found, advice := "the end of the file", ""
	switch word, _ := cutWord(rest); {
	case j.secret && rest != "":
		j.report.mistake(pos, "there must be %s here; put a password in double quotes, and write a quote in it as \\\"", expected)
		return false
	case word != "" && expected == aName:
		j.report.secrets.noteName(word, pos, valueAfter(rest[len(word):]))
		j.report.mistake(pos, "names must be in double quotes; use %s", quoted(word))
		return false
	case word != "" && expected == aValue:
		j.report.mistake(pos, "text must be in double quotes; use %s", quoted(word))
		return false
	case word != "":
		found = quoted(word)
	case rest != "":
		c, _ := utf8.DecodeRuneInString(rest)
		if found = punctuation[c]; found == "" {
			found = quoted(string(c))
		}
		if c == '/' {
			advice = "; use # for comments"
		}
	}
	j.report.mistake(pos, "there must be %s here, not %s%s", expected, found, advice)
	return false
}

// What fail expects.
const (
	aName  = "a name in double quotes"
	aValue = "a value"
)

// punctuation has names for characters that are hard to see in quotes.
var punctuation = map[rune]string{
	'"': "a double quote", '\'': "a single quote", ',': "a comma", ':': "a colon", ';': "a semicolon", '/': "a slash", '.': "a dot",
	'{': "{", '}': "}", '[': "[", ']': "]", '=': "=",
}

// space skips blanks and comments.
func (j *jsonParser) space() {
	for j.next < j.end {
		switch c, size := utf8.DecodeRuneInString(j.src.text[j.next:j.end]); {
		case files.IsSpace(c):
			j.next += size
		case c == '#':
			for j.next < j.end && j.src.text[j.next] != '\n' {
				j.next++
			}
		default:
			return
		}
	}
}

// take skips blanks and then b, if that is next.
func (j *jsonParser) take(b byte) bool {
	j.space()
	if j.next < j.end && j.src.text[j.next] == b {
		j.next++
		return true
	}
	return false
}

const maxJSONValues = 1_000_000

// document parses a value of any size. A dry run comes first, so that a file over the limits costs no memory.
func (j *jsonParser) document() (value, bool) {
	dry := *j
	dry.dryRun = true
	if v, ok := dry.value(0); !ok {
		j.next = dry.next
		return v, false
	}
	return j.value(0)
}

func (j *jsonParser) value(depth int) (value, bool) {
	j.space()
	v := value{pos: j.src.at(j.next)}
	if depth > maxDepth {
		j.report.mistake(v.pos, tooDeep, maxDepth)
		return v, false
	}
	if j.values++; j.values > maxJSONValues {
		j.report.mistake(v.pos, "the file has more than %d values; split it", maxJSONValues)
		return v, false
	}
	rest := j.src.text[j.next:j.end]
	switch {
	case rest == "":
		return v, j.fail(aValue)
	case rest[0] == '{':
		return j.mapValue(v, depth)
	case rest[0] == '[':
		return j.listValue(v, depth)
	case rest[0] == '"':
		text, ok := j.str()
		v.kind, v.text = textValue, text
		return v, ok
	case rest[0] == '-' || rest[0] >= '0' && rest[0] <= '9':
		n := 1
		for n < len(rest) && strings.IndexByte("+-.eE0123456789", rest[n]) >= 0 {
			n++
		}
		v.kind, v.text = numberValue, rest[:n]
		if _, err := strconv.ParseFloat(v.text, 64); err != nil && !isRange(err) {
			if j.secret {
				return v, j.fail(aValue)
			}
			j.report.mistake(v.pos, "%s is not a number", v.text)
			return v, false
		}
		if digits := strings.TrimPrefix(v.text, "-"); len(digits) > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9' {
			v.kind = textValue // 0123 keeps its zero
		}
		j.next += n
		return v, true
	}
	for word, kind := range map[string]valueKind{"true": booleanValue, "false": booleanValue, "null": nullValue} {
		if found, _ := cutWord(rest); found == word {
			j.next += len(word)
			v.kind, v.text = kind, word
			return v, true
		}
	}
	return v, j.fail(aValue)
}

func isRange(err error) bool {
	e, ok := err.(*strconv.NumError)
	return ok && e.Err == strconv.ErrRange
}

func (j *jsonParser) mapValue(v value, depth int) (value, bool) {
	v.kind = mapValue
	j.next++ // {
	for first := true; !j.take('}'); first = false {
		if !first {
			if !j.take(',') {
				return v, j.fail("a comma or }")
			}
			if j.take('}') {
				break
			}
		}
		j.space()
		if j.next >= j.end || j.src.text[j.next] != '"' {
			return v, j.fail(aName)
		}
		a := attr{pos: j.src.at(j.next)}
		var ok bool
		if a.name, ok = j.str(); !ok {
			return v, false
		}
		j.report.secrets.noteName(a.name, a.pos, valueAfter(j.src.text[j.next:j.end]))
		j.secret = j.report.secrets.afterSecret
		if !j.take(':') {
			return v, j.fail("a colon")
		}
		if a.value, ok = j.value(depth + 1); !ok {
			return v, false
		}
		if !j.dryRun {
			v.attrs = append(v.attrs, a)
		}
	}
	j.report.secrets.afterSecret = false
	return v, true
}

func (j *jsonParser) listValue(v value, depth int) (value, bool) {
	v.kind = listValue
	j.next++ // [
	for first := true; !j.take(']'); first = false {
		if !first {
			if !j.take(',') {
				return v, j.fail("a comma or ]")
			}
			if j.take(']') {
				break
			}
		}
		item, ok := j.value(depth + 1)
		if !ok {
			return v, false
		}
		if !j.dryRun {
			v.items = append(v.items, item)
		}
	}
	return v, true
}

const (
	notQuoted  = `the text must have a closing " on the same line`
	notEscaped = `a backslash must be written as \\`
)

// str parses a text in double quotes.
func (j *jsonParser) str() (string, bool) {
	open := j.next
	j.next++
	var b strings.Builder
	for j.next < j.end {
		switch c := j.src.text[j.next]; {
		case c == '"':
			if !j.dryRun && b.Len() < j.next-open-1 { // it has an escape
				j.report.warnOfEscapes(j.src.at(open), j.src.text[open+1:j.next])
			}
			j.next++
			return b.String(), true
		case c == '\n':
			j.report.mistake(j.src.at(open), notQuoted)
			return "", false
		case c == '\\':
			s, size := jsonEscape(j.src.text[j.next:j.end])
			if size == 0 {
				j.report.mistake(j.src.at(j.next), notEscaped)
				return "", false
			}
			b.WriteString(s)
			j.next += size
		default:
			b.WriteByte(c)
			j.next++
		}
	}
	j.report.mistake(j.src.at(open), notQuoted)
	return "", false
}

// jsonEscape returns what the escape sequence at the start of text means, and
// its length, which is 0 if there is no such sequence.
func jsonEscape(text string) (meaning string, size int) {
	if len(text) < 2 {
		return "", 0
	}
	switch text[1] {
	case '"', '\\', '/':
		return text[1:2], 2
	case 'b':
		return "\b", 2
	case 'f':
		return "\f", 2
	case 'n':
		return "\n", 2
	case 'r':
		return "\r", 2
	case 't':
		return "\t", 2
	case 'u':
		r, ok := hex4(text[2:])
		if !ok {
			return "", 0
		}
		if utf16.IsSurrogate(r) {
			if rest := text[6:]; strings.HasPrefix(rest, `\u`) {
				if second, ok := hex4(rest[2:]); ok {
					if pair := utf16.DecodeRune(r, second); pair != utf8.RuneError {
						return string(pair), 12
					}
				}
			}
		}
		return string(r), 6
	}
	return "", 0
}

func hex4(text string) (rune, bool) {
	if len(text) < 4 {
		return 0, false
	}
	n, err := strconv.ParseUint(text[:4], 16, 16)
	return rune(n), err == nil
}

// parseInteger parses a base-10 integer. A number with a fraction of zero, as
// some tools write, is an integer too.
func parseInteger(text string) (int64, bool) {
	text = strings.TrimSpace(text)
	if whole, fraction, ok := strings.Cut(text, "."); ok && strings.Trim(fraction, "0") == "" && fraction != "" {
		text = whole
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil
}
