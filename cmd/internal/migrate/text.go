package migrate

import (
	"regexp"
	"slices"
	"strings"

	"sluice/router/control/config"
	"sluice/router/control/files"
)

// mark begins each comment that is added to a file.
const mark = "# sluice: "

// text is a file in the .conf syntax that is being changed.
type text []line

type line struct {
	text string
	from int // line of the old file; 0: there is none
}

func newText(s string) text {
	var t text
	for i, l := range strings.Split(strings.TrimSuffix(s, "\n"), "\n") {
		t = append(t, line{l, i + 1})
	}
	return t
}

func (t text) String() string {
	var b strings.Builder
	for _, l := range t {
		b.WriteString(l.text + "\n")
	}
	return b.String()
}

// old returns the place in the old file that pos, in this text, comes from.
func (t text) old(pos config.Position) config.Position {
	if pos.Line > 0 && pos.Line <= len(t) {
		pos.Line = t[pos.Line-1].from
	}
	return pos
}

// An edit changes a text at a line, which counts from 1.
type edit struct {
	line    int
	comment string
	change  func(t text, at int) (until int, now []line) // what replaces the lines from at to until
}

// apply makes edits, from the last line to the first, so that the numbers of lines hold.
func (t text) apply(edits []edit) text {
	slices.SortStableFunc(edits, func(a, b edit) int { return b.line - a.line })
	var rest tail // what follows t
	for _, e := range edits {
		start := max(e.line-2, 0) // the line above may be a comment to extend
		rest.prepend(t[start:])
		t = t[:start]
		t, at := rest.text(), e.line-1-start
		until, now := e.change(t, at)
		if e.comment != "" {
			comment := mark + e.comment
			if at > 0 && strings.HasPrefix(strings.TrimSpace(t[at-1].text), mark) { // it was changed before
				at--
				comment = strings.TrimSpace(t[at].text) + "; " + e.comment
			}
			now = append([]line{{text: indent(now[0].text) + comment}}, now...)
		}
		now = slices.Concat(t[:at], now)
		rest.start += until
		rest.prepend(now)
	}
	return slices.Concat(t, rest.text())
}

// A tail is the end of a text. It grows at the front, so that an edit does not move the lines below it.
type tail struct {
	buffer text
	start  int
}

func (t *tail) text() text { return t.buffer[t.start:] }

func (t *tail) prepend(lines text) {
	if len(lines) > t.start {
		room := len(lines) + len(t.buffer)
		t.buffer, t.start = slices.Concat(make(text, room), t.text()), room
	}
	t.start -= len(lines)
	copy(t.buffer[t.start:], lines)
}

func indent(s string) string { return s[:len(s)-len(strings.TrimLeftFunc(s, files.IsSpace))] }

// leaveOut makes a comment of an attribute or a section.
func leaveOut(t text, at int) (int, []line) {
	var now []line
	for open := 0; at < len(t); {
		l := t[at]
		at++
		in := indent(l.text)
		now = append(now, line{in + "# " + l.text[len(in):], l.from})
		if open += braces(l.text); open <= 0 {
			break
		}
	}
	return at, now
}

// braces returns how many braces a line opens and does not close.
func braces(s string) (n int) {
	quoted := false
	for i := 0; i < len(s); i++ {
		switch {
		case quoted && s[i] == '\\':
			i++
		case s[i] == '"':
			quoted = !quoted
		case quoted:
		case s[i] == '#':
			return n
		case s[i] == '{':
			n++
		case s[i] == '}':
			n--
		}
	}
	return n
}

// alone tells whether a line has one attribute, or begins one section, whose name is at a column. In maps with the syntax of
// JSON, it may have several.
func alone(s string, column int) bool {
	return len(indent(s)) == column-1 && (attribute.MatchString(s) || header.MatchString(s))
}

// space matches what files.IsSpace accepts.
const space = `[\s\v\x{85}\p{Z}\x{200b}\x{2060}\x{feff}]*`

var header = regexp.MustCompile(`^` + space + `[\w-]+` + space + `\{` + space + `(#.*)?$`)

var attribute = regexp.MustCompile(`^(` + space + `)([\w-]+)(` + space + `:` + space + `)(.*)$`)

// rename gives an attribute another name.
func rename(name string) func(text, int) (int, []line) {
	return func(t text, at int) (int, []line) {
		return at + 1, []line{{attribute.ReplaceAllString(t[at].text, "${1}"+name+"${3}${4}"), t[at].from}}
	}
}

// revalue gives an attribute another value. A comment behind the old one stays.
func revalue(old, value string) func(text, int) (int, []line) {
	return func(t text, at int) (int, []line) {
		m := attribute.FindStringSubmatch(t[at].text)
		_, rest, _ := strings.Cut(m[4], old)
		rest = strings.TrimPrefix(rest, `"`)
		return at + 1, []line{{m[1] + m[2] + m[3] + confValue(value) + rest, t[at].from}}
	}
}

// confValue quotes a value that would otherwise be read differently.
func confValue(value string) string {
	if quoted := config.Quote(value); quoted != `"`+value+`"` || strings.Contains(value, "#") {
		return quoted
	}
	return value
}

// add puts attributes at the beginning of a section, indented as the next line is.
func add(comment string, attributes ...string) func(text, int) (int, []line) {
	return func(t text, at int) (int, []line) {
		in := "    "
		if at+1 < len(t) && indent(t[at+1].text) != "" {
			in = indent(t[at+1].text)
		}
		now := []line{t[at], {text: in + mark + comment}}
		for _, a := range attributes {
			now = append(now, line{text: in + a})
		}
		return at + 1, now
	}
}

// appendSection adds a section with one attribute. Its edit is at the line after the last.
func appendSection(name, comment, attribute string) func(text, int) (int, []line) {
	return func(_ text, at int) (int, []line) {
		return at, []line{{}, {text: name + " {"}, {text: "    " + mark + comment}, {text: "    " + attribute}, {text: "}"}}
	}
}

// replaceItem replaces the first item of a list that has the text old, at or after a line. It returns the line of that item, or 0 if
// there is none.
func (t text) replaceItem(from int, old, now string) int {
	item := regexp.MustCompile(`[\s,"\[:](` + regexp.QuoteMeta(old) + `)(?:[\s,"\]}]|$)`)
	for at := from - 1; at < len(t); at++ {
		s := " " + t[at].text
		if m := item.FindStringSubmatchIndex(s); m != nil && !strings.HasPrefix(strings.TrimSpace(s), "#") {
			t[at].text = s[1:m[2]] + now + s[m[3]:]
			return at + 1
		}
	}
	return 0
}

// unchanged keeps a line, so that its edit adds only a comment.
func unchanged(t text, at int) (int, []line) { return at + 1, []line{t[at]} }
