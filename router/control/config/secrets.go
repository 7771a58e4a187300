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

// passwordPattern matches the word "password", even if it is abbreviated or misspelled.
var passwordPattern = `pass?wo?r?d|` + withOneTypo("password")

// secretName matches the name of a password, even if it is misspelled. Its group is the text that follows the name.
var secretName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)(?:` + passwordPattern + `|` + withOneTypo("secret") + `)(?:-?file)?(.*)`)
})

// withOneTypo returns a pattern that matches word, also with one letter missing, wrong, added, or swapped with the next one.
func withOneTypo(word string) string {
	forms := []string{word}
	for i := range len(word) {
		forms = append(forms, word[:i]+`[a-z]?`+word[i+1:])
		if i > 0 {
			added := word[:i] + `[a-z]` + word[i:]
			swapped := word[:i-1] + word[i:i+1] + word[i-1:i] + word[i+1:]
			forms = append(forms, added, swapped)
		}
	}
	return strings.Join(forms, "|")
}

// A secretTracker finds the names that may be a part of a password.
type secretTracker struct {
	afterSecret bool             // no valid name has followed the latest password
	suspects    map[Position]int // the first suspect column of each line; the key has no column
}

// noteName must be called for the names of a file in their order, before any problem with the name is reported.
func (t *secretTracker) noteName(name string, pos Position) {
	secret := secretName().FindStringSubmatch(name)
	mayBePart := t.afterSecret || (secret != nil && secret[1] != "")
	// After many suspects the file cannot be valid, and the slow comparison of names is skipped.
	suspect := mayBePart && (t.hides(pos) || len(t.suspects) > maxMistakes || !resemblesName(name))
	t.afterSecret = suspect || secret != nil
	if suspect {
		t.hideFrom(pos)
	}
}

// joinedSecret matches a password attribute inside another value. YAML joins an indented line to the preceding value if the
// line has no colon with a space after it.
var joinedSecret = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)\s\W*(?:sasl-?)?(?:` + passwordPattern + `).`)
})

// noteValue must be called for the value of each attribute, before the value is checked.
func (t *secretTracker) noteValue(name string, v value) {
	if !files.IsSecret(name) && joinedSecret().MatchString(v.text) {
		t.hideFrom(v.pos)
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
	names := slices.Concat(schema.FileNames(), sectionsWithout, slices.Collect(maps.Keys(formerSections)), []string{userSection, siteAttribute})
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
