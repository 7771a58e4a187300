package config

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"sluice/router/control/files"
)

// parseConf parses the .conf syntax of Qpid Dispatch, which is a grammar of
// lines:
//
//	# comment
//	section {
//	    name: value       # the rest of the line, as text
//	    name: "value"     # sluice only: with the escapes of JSON
//	    name: {           # a map
//	        name: value
//	    }
//	}
//
// A value may not hold "#" unless it is quoted or its name is pattern,
// bindingKey or hostname. The maps groups, openProperties and filters may be JSON. After
// a mistake parsing goes on with the next line.
func parseConf(src *source, r *reporter) []section {
	p, before := &confParser{src: src, report: r}, len(r.mistakes)
	p.parse()
	if len(p.crowded) > 1 { // what else seems to be wrong follows from them
		r.mistakes = append(r.mistakes[:before], p.crowded...)
		return nil
	}
	return p.sections
}

type confParser struct {
	src      *source
	report   *reporter
	sections []section

	open *section  // the section that lines belong to, or nil
	maps []openMap // the nested maps open in it, outermost first
	skip bool      // the section has no usable header: its lines are only parsed

	crowded Problems // sections that have attributes behind their {
}

type openMap struct {
	name  string
	pos   Position
	value value
}

func (p *confParser) parse() {
	for next := 0; next < len(p.src.text) && !p.report.full(); {
		start := next
		end := strings.IndexByte(p.src.text[start:], '\n')
		if end < 0 {
			end, next = len(p.src.text), len(p.src.text)
		} else {
			end += start
			next = end + 1
		}
		start = end - len(trimLeft(p.src.text[start:end]))
		for end > start && isBlank(p.src.text[end-1]) {
			end--
		}
		if start == end || p.src.text[start] == '#' {
			continue
		}
		if after := p.line(start, end); after > next {
			next = after
		}
		if len(p.maps) > maxDepth {
			p.report.mistake(p.src.at(start), tooDeep, maxDepth)
			return
		}
	}
	p.finish()
}

func isBlank(b byte) bool { return b == ' ' || b == '\t' || b == '\r' || b == '\f' || b == '\v' }

// line parses the line in text[start:end]. If the line begins something that
// is longer, it returns the offset after that.
func (p *confParser) line(start, end int) (after int) {
	text := p.src.text[start:end]
	name, rest := cutWord(text)
	if text != "" && text[0] != '}' && text[0] != '#' {
		p.report.secrets.noteName(cmp.Or(name, text), p.src.at(start), valueAfter(rest))
	}
	if colon := trimLeft(rest); strings.HasPrefix(colon, ":") && name != "" {
		valueText := trimLeft(colon[1:])
		if spaced := strings.TrimLeft(colon[1:], asciiSpace); files.IsSecret(name) && spaced != colon[1:] && !strings.HasPrefix(valueText, `"`) {
			valueText = spaced // a no-break space after the separator belongs to the password
		}
		return p.named(name, p.src.at(start), end-len(valueText), end)
	}
	text = cutComment(text)
	switch name, rest = cutWord(text); {
	case text == "":
	case text == "}" || text == "},":
		p.report.secrets.afterSecret = false
		p.close(start)
	case name != "" && trimLeft(rest) == "{":
		p.section(name, p.src.at(start))
	case text[0] == '}': // and more behind it
		p.report.mistake(p.src.at(start), "} must be on a line of its own")
		p.close(start)
		if p.report.full() {
			return 0
		}
		return p.line(end-len(trimLeft(p.src.text[start+1:end])), end)
	default:
		p.badLine(start, name, rest)
	}
	return 0
}

// named parses "name: value", whose value begins at offset start.
func (p *confParser) named(name string, pos Position, start, end int) (after int) {
	text := p.src.text[start:end]
	switch {
	case strings.HasPrefix(text, `"`):
		return p.quotedValue(name, pos, start, end)
	case name == "pattern" || name == "bindingKey" || name == "hostname":
		// "#" is an ordinary character here; a value ends at a blank.
		text = cutCommentOfPatterns(text)
		if i := strings.IndexAny(text, " \t"); i >= 0 {
			p.report.warn(p.src.at(start+i), "the value of %s ends at this space, and the rest is ignored; remove the rest, or put double quotes around the value", name)
			text = text[:i]
		}
	case name == "sourcePattern" || name == "targetPattern":
		text = cutCommentOfPatterns(text)
	default:
		text = p.unquotedValue(name, text, start)
	}
	switch {
	case text == "":
		p.report.mistake(pos, "%s has no value; write one after the colon, or remove the line", name)
		return 0
	case text == "{":
		if name == "groups" || name == "openProperties" || name == "filters" {
			return p.jsonMap(name, pos, start)
		}
		p.openMap(name, pos, start)
		return 0
	case strings.HasPrefix(text, "{"):
		if name == "groups" || name == "openProperties" || name == "filters" {
			return p.jsonMap(name, pos, start)
		}
		if files.IsSecret(name) {
			p.report.mistake(p.src.at(start), "a password that begins with { must be in double quotes")
			return 0
		}
		p.report.mistake(p.src.at(start), "%s%s", sameLine, notReplaced(text))
		if !strings.HasSuffix(text, "}") {
			p.openMap(name, pos, start)
		}
		return 0
	}
	p.report.warnOfPunctuation(p.src.at(start), name, text)
	plain, bad := unescape(text)
	if bad >= 0 {
		p.report.mistake(p.src.at(start+bad), notEscaped)
	} else {
		p.report.warnOfEscapes(p.src.at(start), text)
	}
	p.attribute(attr{name: name, pos: pos, value: value{kind: textValue, pos: p.src.at(start), text: plain}})
	return 0
}

// unquotedValue returns a value without its comment. It warns where the author may have meant another value.
func (p *confParser) unquotedValue(name, text string, start int) string {
	before, comment, commented := strings.Cut(text, "#")
	text = trimRight(before)
	secret := files.IsSecret(name)
	if commented && text == before && text != "" && !strings.HasPrefix(text, "{") {
		p.checkAdjacentComment(name, text, comment, start+len(text))
	}
	if whole := strings.TrimRight(before, asciiSpace); secret && whole != trimLeft(text) {
		p.report.warn(p.src.at(start), "the value of %s begins or ends with a no-break or invisible space; remove it, or put double quotes around the value", name)
		return whole
	}
	return text
}

// checkAdjacentComment reports the # at an offset, which follows a value without a space.
func (p *confParser) checkAdjacentComment(name, text, comment string, offset int) {
	const (
		cut   = "this # begins a comment and ends the value of %s; %s"
		quote = "put double quotes around the value, or a space before the comment"
	)
	pos := p.src.at(offset)
	switch {
	case patternAttributes[name] != "" && isSeparator(rune(text[len(text)-1])):
		begin := trimLeft(text[strings.LastIndexByte(text, ',')+1:])
		end := comment[:strings.IndexAny(comment+",", ", \t")]
		p.report.warn(pos, cut, name, wildcardAdvice(name, begin+"#"+end))
	case files.IsSecret(name) && p.open != nil && p.open.name == userSection:
		p.report.mistake(pos, cut, name, quote) // the beginning of the password would log in
	case files.IsSecret(name), trimLeft(comment) == comment:
		p.report.warn(pos, cut, name, quote)
	}
}

// quotedValue parses a value in double quotes, which end on the same line.
func (p *confParser) quotedValue(name string, pos Position, start, end int) (after int) {
	j := jsonParser{src: p.src, report: p.report, next: start, end: end}
	v, ok := j.value(0)
	if !ok {
		return 0
	}
	if rest := strings.TrimSpace(cutComment(p.src.text[j.next:end])); rest != "" && rest != "," {
		p.report.mistake(p.src.at(j.next), "there must be nothing after the closing quote of %s; put one pair of quotes around the whole value", name)
	}
	p.attribute(attr{name: name, pos: pos, value: v})
	return 0
}

// attribute adds a to the innermost open map, or to the section.
func (p *confParser) attribute(a attr) {
	switch {
	case len(p.maps) > 0:
		m := &p.maps[len(p.maps)-1]
		m.value.attrs = append(m.value.attrs, a)
	case p.open != nil:
		p.open.attrs = append(p.open.attrs, a)
	case !p.skip:
		p.report.mistake(a.pos, "attribute %s must be in a section, such as listener", a.name)
	}
}

func (p *confParser) section(name string, pos Position) {
	if p.open != nil || p.skip {
		p.notClosed(pos)
	}
	p.skip = false
	p.open = &section{name: name, pos: pos}
}

func (p *confParser) openMap(name string, pos Position, start int) {
	p.maps = append(p.maps, openMap{name, pos, value{kind: mapValue, pos: p.src.at(start)}})
}

// close handles a line that is a closing brace.
func (p *confParser) close(start int) {
	switch {
	case len(p.maps) > 0:
		m := p.maps[len(p.maps)-1]
		p.maps = p.maps[:len(p.maps)-1]
		p.attribute(attr{name: m.name, pos: m.pos, value: m.value})
	case p.open != nil:
		p.sections = append(p.sections, *p.open)
		p.open = nil
	case p.skip:
		p.skip = false
	default:
		p.report.mistake(p.src.at(start), "} has no matching {")
	}
}

// notClosed reports that what is open should have been closed before pos, and
// closes it.
func (p *confParser) notClosed(pos Position) {
	what, begun := "", Position{}
	if p.open != nil {
		what, begun = p.open.name, p.open.pos
	}
	if len(p.maps) > 0 {
		m := p.maps[len(p.maps)-1]
		what, begun = m.name, m.pos
	}
	if what != "" {
		p.report.mistake(pos, "%s on line %d needs a closing } before this line", what, begun.Line)
	}
	for len(p.maps) > 0 {
		p.close(0)
	}
	if p.open != nil {
		p.close(0)
	}
	p.skip = false
}

func (p *confParser) finish() {
	if p.open != nil || len(p.maps) > 0 {
		p.notClosed(p.src.at(len(p.src.text)))
	}
}

const sameLine = "an attribute must not be on the same line as { or }"

// badLine reports a line of no known form, as helpfully as its looks allow.
func (p *confParser) badLine(start int, name, rest string) {
	pos := p.src.at(start)
	rest = strings.TrimSpace(rest)
	switch err := files.CheckUTF8(cutComment(p.lineText(start))); {
	case err != nil:
		p.report.mistake(pos, "%v", err)
	case name == "" && strings.HasPrefix(p.src.text[start:], "{"):
		p.report.mistake(pos, "{ must be on the same line as the name of the section")
		p.reopen()
	case name != "" && strings.HasPrefix(rest, "{"):
		p.report.mistake(pos, sameLine)
		p.crowded = append(p.crowded, p.report.mistakes[len(p.report.mistakes)-1])
		p.section(name, pos)
		if strings.HasSuffix(rest, "}") {
			p.open = nil
		}
	case name == "include" && p.open == nil:
		p.report.mistake(pos, "files cannot include others; give sluice all of them, as in: sluice run -c A.conf -c B.conf")
	case name == "" || strings.HasPrefix(name, "--"):
		text := strings.TrimSpace(p.lineText(start))
		p.report.mistake(pos, "syntax error: %s; use %s", quoted(text), lineHint(text))
	case rest == "":
		p.report.mistake(pos, "this line has only the name %[1]s; use %[1]s: VALUE or %[1]s {", name)
		if p.open == nil {
			p.skip = true // a "{" may follow
		}
	default:
		example := "VALUE" // an unknown name may be a misspelled password attribute
		if !files.IsSecret(name) && len(rest) <= quoteLimit && ownersOf(name) != nil {
			example = redact(strings.TrimLeft(rest, "= "))
		}
		p.report.mistake(pos, "there is no colon after %s; use %s: %s", quoted(name), name, example)
	}
}

// reopen handles a "{" on a line of its own: its attributes and its closing
// brace belong to a section that was reported already.
func (p *confParser) reopen() {
	if p.open == nil {
		p.skip = true
	}
}

func (p *confParser) lineText(start int) string {
	text := p.src.text[start:]
	if i := strings.IndexAny(text, "\r\n"); i >= 0 {
		text = text[:i]
	}
	return text
}

// jsonMap parses the value of groups or openProperties, whose "{" is at offset
// start: JSON over several lines, or the form of older releases with unquoted
// names.
func (p *confParser) jsonMap(name string, pos Position, start int) (after int) {
	inside := p.src.text[start+1:]
	for {
		inside = trimLeft(inside)
		if !strings.HasPrefix(inside, "#") {
			break
		}
		if i := strings.IndexByte(inside, '\n'); i >= 0 {
			inside = inside[i:]
		} else {
			inside = ""
		}
	}
	if inside != "" && inside[0] != '"' && inside[0] != '}' {
		if rest := cutComment(p.lineText(start + 1)); rest != "" {
			p.report.mistake(p.src.at(start), sameLine)
			if strings.HasSuffix(rest, "}") {
				return 0
			}
		}
		p.openMap(name, pos, start)
		return 0
	}
	j := jsonParser{src: p.src, report: p.report, next: start, end: len(p.src.text)}
	v, ok := j.document()
	if !ok {
		return p.afterBadJSON(j.next)
	}
	p.attribute(attr{name: name, pos: pos, value: v})
	end := strings.IndexByte(p.src.text[j.next:], '\n')
	if end < 0 {
		end = len(p.src.text)
	} else {
		end += j.next
	}
	rest := strings.TrimSpace(cutComment(strings.TrimSpace(p.src.text[j.next:end])))
	if rest == "}" { // "groups: {}}": be lenient with what follows on the line
		p.close(j.next)
	} else if rest != "" && rest != "," {
		p.report.mistake(p.src.at(j.next), "there must be nothing after the closing } of %s", name)
	}
	return end
}

// afterBadJSON returns where parsing goes on: after the next line that is a
// closing brace alone, which most likely ends the map.
func (p *confParser) afterBadJSON(from int) int {
	for from < len(p.src.text) {
		end := strings.IndexByte(p.src.text[from:], '\n')
		if end < 0 {
			break
		}
		line := strings.TrimSpace(p.src.text[from : from+end])
		from += end + 1
		if line == "}" {
			return from
		}
	}
	return len(p.src.text)
}

// cutWord splits text after the word that it begins with: letters, digits, "_"
// and "-". Maps may have names that begin with "$".
func cutWord(text string) (word, rest string) {
	i := 0
	for i < len(text) && text[i] == '$' {
		i++
	}
	for i < len(text) {
		c, size := utf8.DecodeRuneInString(text[i:])
		if c != '_' && c != '-' && !unicode.IsLetter(c) && !unicode.IsDigit(c) {
			break
		}
		i += size
	}
	return text[:i], text[i:]
}

// cutComment cuts text at the first "#".
func cutComment(text string) string {
	if i := strings.IndexByte(text, '#'); i >= 0 {
		text = text[:i]
	}
	return trimRight(text)
}

// cutCommentOfPatterns is cutComment for a list of patterns: a "#" where one may begin, or inside of one, is a
// part of it.
func cutCommentOfPatterns(text string) string {
	for i := 1; i < len(text); i++ {
		if text[i] != '#' {
			continue
		}
		if before := trimRight(text[:i]); len(before) < i && !strings.HasSuffix(before, ",") {
			text = text[:i]
			break
		}
	}
	return trimRight(text)
}

// unescape interprets a value as Qpid Dispatch does, which places it inside of
// a JSON string: a backslash begins an escape. bad is the offset of one that is
// not valid, or -1.
func unescape(text string) (plain string, bad int) {
	if !strings.Contains(text, `\`) {
		return text, -1
	}
	var b strings.Builder
	for i := 0; i < len(text); {
		if text[i] != '\\' {
			b.WriteByte(text[i])
			i++
			continue
		}
		s, size := jsonEscape(text[i:])
		if size == 0 {
			return text, i
		}
		b.WriteString(s)
		i += size
	}
	return b.String(), -1
}
