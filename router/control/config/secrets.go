package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"sluice/router/control/files"
	"sluice/router/control/schema"
)

// Management clients can read the errors of a reload, so an error must not quote any part of a password. A typing mistake can
// turn such a part into a name: after an unquoted comma, quote or line break, or when the colon before the password is
// missing. The parsers therefore pass each name to a secretTracker, and the reporter replaces the text of every problem from a
// suspect name to the end of its line.

const hiddenText = "this text is not valid here, and is not shown because it may be a part of a password. " +
	`Write a password on one line, as NAME: "PASSWORD", with \" for a quote in it; "sluice explain" lists the valid names`

// passwordPattern matches the word "password" or its beginning, even with one letter missing, wrong, added or swapped.
const passwordPattern = `pas+[a-z]?w|pass[a-z]?ord|[a-z]{2,4}sword`

var (
	// secretName matches a name that may be that of a password.
	secretName = regexp.MustCompile(`(?i)` + passwordPattern + `|secret(\b|_|key)`)
	// joinedSecret matches a password attribute inside another value. YAML joins an indented line to the preceding value if the
	// line has no colon with a space after it.
	joinedSecret = regexp.MustCompile(`(?i)\s\W*(sasl-?)?(` + passwordPattern + `)`)
	// plainName matches a name that cannot include the separator before a value.
	plainName = regexp.MustCompile(`^[\w-]+$`)
	// reference matches a value that only says where a password is.
	reference = regexp.MustCompile(`^"?(env:\w+|file:[^\s,"]+|\$\{\w+\})"?\s*($|[\n,}#])`)
	// closedQuotes matches a value that begins with a quoted text.
	closedQuotes = regexp.MustCompile(`^"([^"\\\n]|\\.)*"`)
)

// A secretTracker finds the names that may be a part of a password.
type secretTracker struct {
	afterSecret bool             // no valid name has followed the latest password
	quoted      bool             // that password was in quotes
	suspects    map[Position]int // the first suspect column of each line; the key has no column
}

// noteName must be called for the names of a file in their order, before any problem with the name is reported. written
// begins with the name's value as the file has it, and is empty if the name lacks a colon or a value.
func (t *secretTracker) noteName(name string, pos Position, written string) {
	secret := secretName.MatchString(name)
	opensMap := strings.HasPrefix(written, "{")
	wellFormed := opensMap || (written != "" && plainName.MatchString(name))
	mayBePart := (t.afterSecret && (!t.quoted || !wellFormed)) || (secret && !wellFormed)
	// After many suspects the file cannot be valid, and the slow comparison of names is skipped.
	suspect := mayBePart && (t.hides(pos) || len(t.suspects) > maxMistakes || !resemblesName(name))
	// Users choose the names of some maps, such as user groups.
	t.afterSecret = suspect || (secret && !reference.MatchString(written) && (!opensMap || resemblesName(name)))
	t.quoted = t.afterSecret && !suspect && closedQuotes.MatchString(written)
	if suspect {
		t.hideFrom(pos)
	}
}

// valueAfter returns the argument "written" of noteName for the text that follows a name.
func valueAfter(rest string) string {
	if written, found := strings.CutPrefix(trimLeft(rest), ":"); found {
		return trimLeft(written)
	}
	return ""
}

// noteValue must be called for each attribute of a section, before its value is checked. It skips maps, which hold no
// passwords, but many names that users choose.
func (t *secretTracker) noteValue(name string, v value) {
	if !files.IsSecret(name) && joinedSecret.MatchString(v.text) {
		t.hideFrom(v.pos)
	}
	for _, item := range v.items {
		t.noteValue(name, item)
	}
}

func (t *secretTracker) hideFrom(pos Position) {
	if t.suspects == nil {
		t.suspects = make(map[Position]int)
	}
	if !t.hides(pos) {
		t.suspects[Position{File: pos.File, Line: pos.Line}] = pos.Column
	}
}

// hides reports whether a problem at pos may quote a part of a password.
func (t *secretTracker) hides(pos Position) bool {
	column, found := t.suspects[Position{File: pos.File, Line: pos.Line}]
	return found && pos.Column >= column
}

// resemblesName reports whether a text is the name of a section or attribute, perhaps misspelled.
func resemblesName(text string) bool {
	name := schema.CamelCase(text)
	return slices.ContainsFunc(knownNames(), func(known string) bool {
		typos := min(2, len(known)/4)
		return max(len(name)-len(known), len(known)-len(name)) <= typos && schema.Distance(name, known) <= typos
	})
}

// knownNames returns the present and former names of sections and attributes.
var knownNames = sync.OnceValue(func() []string {
	names := slices.Concat(schema.FileNames(), slices.Collect(maps.Keys(unsupportedSections)), slices.Collect(maps.Keys(formerSections)), []string{userSection, siteAttribute})
	for _, section := range schema.FileNames() {
		for _, a := range schema.ByFileName(section).Attributes {
			names = append(append(names, a.Name), a.OldNames...)
		}
	}
	for former := range formerAttributes {
		_, name, _ := strings.Cut(former, ".")
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
})
