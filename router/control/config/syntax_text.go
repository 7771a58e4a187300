package config

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"sluice/router/control/files"
)

// Rules for text that hold in all three syntaxes. Text stays as written, so "id: 0123" keeps its zero.

func trimLeft(text string) string  { return strings.TrimLeftFunc(text, files.IsSpace) }
func trimRight(text string) string { return strings.TrimRightFunc(text, files.IsSpace) }

// asciiSpace lists the characters that are trimmed from an unquoted password. Other white space is part of the password.
const asciiSpace = " \t\f\v"

// unicodeLineEnds are NEL, LS and PS. They end lines only in a file that has no other line ending.
var unicodeLineEnds = strings.NewReplacer("\u0085", "\n", "\u2028", "\n", "\u2029", "\n")

var (
	secretValue = regexp.MustCompile(`(?is)((?:pass?wo?r?d|secret)["'”’]?(?:[\s\p{Z}]*[:=]|[\s\p{Z}])[\s\p{Z}]*|\b(?:pass|literal):|\s\S*?(?:pass?wo?r?d|secret)).+`)
	urlPassword = regexp.MustCompile(`([^\s:/]*:)[^\s/]\S*@`)
)

// redact hides anything that looks like a password in text that an error message is about to quote. That includes a line
// that YAML has joined to the preceding value, whatever follows the name of the password there.
func redact(text string) string {
	return urlPassword.ReplaceAllString(secretValue.ReplaceAllString(text, "${1}…"), "${1}…@")
}

// pathName matches attributes that name files, which need not be UTF-8.
var pathName = regexp.MustCompile(`(?i)(file|dir|path|db|root|output)$`)

// checkText reports names and values that the router would read differently from how an editor shows them.
func checkText(sections []section, r *reporter) []section {
	for _, s := range sections {
		for _, a := range s.attrs {
			r.secrets.noteValue(a.name, a.value)
			checkValueText(a.name, a.value, r)
			checkDuplicateKeys(a, r)
		}
	}
	return sections
}

func checkValueText(name string, v value, r *reporter) {
	first, _ := utf8.DecodeRuneInString(v.text)
	last, _ := utf8.DecodeLastRuneInString(v.text)
	if err := files.CheckUTF8(v.text); err != nil && !files.IsSecret(name) && !pathName.MatchString(name) {
		r.mistake(v.pos, "%v", err)
	} else if strings.ContainsRune("“„‘", first) && strings.ContainsRune("”“’", last) {
		r.warn(v.pos, "the value of %s includes the typographic quotes; use straight double quotes or none", quoted(name))
	}
	for _, item := range v.items {
		checkValueText(name, item, r)
	}
	for _, a := range v.attrs {
		if err := files.CheckUTF8(a.name); err != nil {
			r.mistake(a.pos, "%v", err)
		}
		checkValueText(a.name, a.value, r)
	}
}

// checkDuplicateKeys warns of repeated keys in a map whose keys the user chooses, such as groups. Repeated attributes are
// found by the schema check.
func checkDuplicateKeys(a attr, r *reporter) {
	lines := map[string]int{}
	for _, key := range a.value.attrs {
		if line, twice := lines[key.name]; twice {
			r.warn(key.pos, "%s is also on line %d; remove or rename one of them", quoted(key.name), line)
		}
		lines[key.name] = key.pos.Line
	}
}
