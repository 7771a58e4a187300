package config

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func FuzzQuote(f *testing.F) {
	for _, text := range []string{
		"a", "${HOME}", "$${HOME}", "$$${HOME}${HOME}", "${user}", "$", `a "b" \c`, " a  b ", "a#b", "a\nb\r\t\x00\x7f", "{a}", "é\u202e\u2028\U000e0001😀",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) || text == "" {
			t.Skip()
		}
		value := Quote(text)
		if strings.Contains(value, "  ") || strings.ContainsFunc(value, func(c rune) bool { return !unicode.IsPrint(c) }) {
			t.Errorf("%q cannot be shown", value)
		}
		for file, content := range map[string]string{
			"a.conf": "address {\n    prefix: a\n    name: " + value + "\n}\n",
			"a.json": `[["address", {"prefix": "a", "name": ` + value + `}]]`,
		} {
			c, problems := LoadAs(file, content, Options{})
			if problems.Mistakes() > 0 || c.Addresses[0].Name != text {
				t.Errorf("%s does not read %s back: %v", file, value, problems)
			}
		}
	})
}

func TestHostAdviceIsValid(t *testing.T) {
	for _, host := range []string{"example.com:5671", "amqp://[::1]:5671", "a#b:5671", "${HOME}:5671"} {
		advice, _ := strings.CutPrefix(apart(host), "; use ")
		text := "listener {\n" + strings.Replace(advice, " and ", "\n", 1) + "\n}\n"
		r := new(reporter)
		sections := expand(parseText("a.conf", text, r), r)
		if len(r.mistakes) > 0 || !strings.Contains(host, sections[0].attrs[0].value.text) || sections[0].attrs[1].value.text != "5671" ||
			sections[0].attrs[0].value.text == "a" {
			t.Errorf("%s: %s: %v", host, advice, r.mistakes)
		}
	}
}
