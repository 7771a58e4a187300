package config

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestFilesAsSaved(t *testing.T) {
	const want = "router {\n    id: 0123\n}\n\naddress {\n    pattern: größe\n    priority: 3\n}\n"
	for file, text := range map[string]string{
		"x.conf": "# c\nrouter { \n  id : 0123 # c\n}\n \naddress {\n  pattern: größe # c\n  priority: \"3\" \n} \n",
		"x.yaml": "# c\nrouter: \n  id : 0123 # c\n \nlistener: []\naddress:\n  - pattern: größe \n    priority: 3\n",
		"x.json": "# c\n[ [\"router\", {\"id\" : 0123}],\n  [\"address\", {\"pattern\": \"größe\", \"priority\": 3}]] \n",
	} {
		wide, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+text)))
		for _, saved := range []string{
			text, "\ufeff" + text, string(wide), "# gr\xf6\xdfe\n" + text,
			strings.ReplaceAll(text, "\n", "\r"), strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\u2028"),
			strings.ReplaceAll(text, " ", "\u00a0"), strings.ReplaceAll(text, " ", "\u202f"), strings.ReplaceAll(text, "\n", "\u200b\n"),
		} {
			if got, problems := ConfText(file, saved); got != want {
				t.Errorf("%s %q: got %q, %v", file, saved, got, problems)
			}
		}
		if got := mistakesOf(file, strings.ReplaceAll(text, "öß", "\xf6\xdf")); !strings.Contains(got, "Latin-1") {
			t.Errorf("%s in Latin-1: %s", file, got)
		}
	}
}

func TestPasswordsKeepEveryCharacter(t *testing.T) {
	for _, password := range []string{"a\u00a0b", "\u00a0a\u00a0", "a:\u00a0b", "a\tb", "0123", "1e3", "1.10", "no", "True", ".inf"} {
		for file, text := range map[string]string{"x.conf": "connector {\n  saslPassword: %\n}\n", "x.yaml": "connector:\n  saslPassword: %\n"} {
			if got := Sections(file, strings.Replace(text, "%", password, 1))[0].Get("saslPassword").Value; got != password {
				t.Errorf("%s: got %q, want %q", file, got, password)
			}
		}
	}
}

func TestProblemsNeverQuoteAPassword(t *testing.T) {
	for _, line := range []string{
		"saslPassword sesame", "saslPassword = sesame", "saslPasword sesame", "// saslPassword: sesame", "saslPassword:sesame",
		`"saslPassword": sesame`, `"saslPassword": "a"sesame"`, `"saslPassword" sesame`, `"saslPassword": 1sesame`, "saslPassword:\n  sesame",
		"saslPassword: *sesame", "saslPassword: |sesame", "saslPassword: !sesame", "saslPassword: {$sesame}", "saslPassword: sesame\n\ta: b",
		"cost: 1 saslPassword: sesame", "host: amqp://alice:sesame@example.com", "'saslPassword': 'sesame",
	} {
		for file, text := range map[string]string{
			"x.conf": "connector {\n  %\n}\n", "x.yaml": "connector:\n  %\n", "x.yml": "connector: {%}\n", "x.json": `{"connector": {%}}`,
		} {
			if _, problems := LoadText(file, strings.Replace(text, "%", line, 1), Options{}); strings.Contains(problems.Error(), "sesame") {
				t.Errorf("%q: %v", line, problems)
			}
		}
	}
}

func TestNoTextIsIgnoredSilently(t *testing.T) {
	for line, want := range map[string]string{
		"pattern: a b":                "the rest is ignored",
		"password: a#b":               "begins a comment",
		"password: a\u00a0":           "no-break",
		"prefix: “a”":                 "typographic quotes",
		"openProperties: { a: b\n}":   sameLine,
		`groups: {"a": {}, "a": {}}`:  "also on line 2",
		strings.Repeat("a: {\n", 100): "nested more than 64",
		`groups: {"a": [` + strings.Repeat("1,", maxJSONValues): "split it",
		strings.Repeat("}", 5000):                               "too many errors",
	} {
		r := new(reporter)
		parseText("x.conf", "s {\n"+line+"\n}\n", r)
		if got := append(r.mistakes, r.warnings...).Error(); !strings.Contains(got, want) {
			t.Errorf("%.40q: got %.200s, want %s", line, got, want)
		}
	}
}
