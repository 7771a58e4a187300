package files

import (
	"fmt"
	"strings"
	"testing"
)

// In these texts, ~ stands for a no-break space and ^ for a zero-width space.
func TestPrescanReplacesOddSpacesOnlyBetweenTokens(t *testing.T) {
	odd := strings.NewReplacer("~", "\u00a0", "^", "\u200b")
	for text, want := range map[string]string{
		"a:~b~c~\n~~d:^ e":              "a: b~c \n  d: e",
		"-~a\n?~b":                      "- a\n? b",
		"a: [~b~,~{~c:~d~}~]~":          "a: [ b , { c: d } ] ",
		"a: b,~c[~d]":                   "a: b,~c[~d]",
		"a: b~#~c\n#~d":                 "a: b #~c\n#~d",
		"a: b#c~":                       "a: b#c ",
		`a: "~\"~"~`:                    `a: "~\"~" `,
		`a: '~\'~`:                      `a: '~\' `,
		`{"a":~b}`:                      `{"a": b}`,
		"a: &x~!t~b\nc: [*x~d]":         "a: &x !t b\nc: [*x d]",
		"---~a\n...~":                   "--- a\n... ",
		"---a~b":                        "---a~b",
		"a: b\n  -~c":                   "a: b\n  -~c",
		"a: b:~c":                       "a: b:~c",
		"a: |~#~c\n  ~b~\n\n  c~\nd:~e": "a: | #~c\n  ~b~\n\n  c~\nd: e",
		"a: >\n~~b~\nc:~d~":             "a: >\n  b~\nc: d ",
		"password: b~\nc: d~":           "password: b~\nc: d ",
		"password: 'b'~":                "password: 'b' ",
		"{password: b~, c: d~}":         "{password: b~, c: d }",
		"[{password: b}~]":              "[{password: b} ]",
	} {
		if got, err := prescanYAML(odd.Replace(text)); got != odd.Replace(want) || err != nil {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestPrescanSaysWhereALimitIsExceeded(t *testing.T) {
	for _, c := range []struct {
		name, text, want string
	}{
		{"brackets at the limit", strings.Repeat("[", MaxDepth), ""},
		{"brackets", "\n" + strings.Repeat("[", MaxDepth+1), fmt.Sprint("2:", MaxDepth+1, " ", tooDeep)},
		{"closed brackets", strings.Repeat("[] ", MaxDepth+1), ""},
		{"brackets in plain text", "a" + strings.Repeat("[", MaxDepth+1), ""},
		{"dashes", strings.Repeat("- ", MaxDepth+1), fmt.Sprint("1:", 2*MaxDepth+1, " ", tooDeep)},
		{"aliases", strings.Repeat("*a ", MaxDepth+1), fmt.Sprint("1:", 3*MaxDepth+1, " ", tooDeep)},
		{"a new document", strings.Repeat("[", MaxDepth) + "\n---\n[", ""},
		{"tiny tokens", "[" + strings.Repeat(",", maxShortfall), fmt.Sprint("1:", maxShortfall+1, " ", tooManyTiny)},
	} {
		got := ""
		if _, err := prescanYAML(c.text); err != nil {
			e := err.(*YAMLError)
			got = fmt.Sprint(e.Line, ":", e.Column, " ", e.Reason)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
