package render

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"sluice/router/control/files"
)

func TestCellIsNoFormula(t *testing.T) {
	for text, want := range map[string]string{
		"=1+1": "'=1+1", "+1": "'+1", "-2+3": "'-2+3", "@SUM(A1)": "'@SUM(A1)", " =1": "' =1", "＝1": "'＝1",
		"\t=1": `\t=1`, "a\n=1": `a\n=1`, "a;=1": "a;'=1", "CN=a,O=b": "CN=a,O=b", "a-b@c": "a-b@c", "": "",
	} {
		if got := Cell(text); got != want {
			t.Errorf("Cell(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestTextKeepsLayout(t *testing.T) {
	if got, want := Text("a\tb\r\n\u00a0\u200d\x1b[2J\r\u009b\u202e"), "a\tb\n\u00a0\u200d"+`\x1b[2J\r\u009b\u202e`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestYAMLLayoutAndTypes(t *testing.T) {
	got, err := YAML([]byte(`[{"b":["no","1e3","12:30",[1e+21,null]],"a":{"c":{},"d":[],"e":"amqp://h"}},true]`))
	const want = `- b:
  - "no"
  - "1e3"
  - "12:30"
  - - 1.0e+21
    - null
  a:
    c: {}
    d: []
    e: amqp://h
- true
`
	if string(got) != want || err != nil {
		t.Errorf("%v\n%s", err, got)
	}
}

func FuzzTextStaysText(f *testing.F) {
	for _, s := range []string{"x\x1b[31m", "\x7f\u009b\u202e\U000e0001", "a\n- b: c\n", "a\tb", "\u00a0a", "0123", "~", "<<", "*a", `a\"'`, "a, [b]", "\x00", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		data, _ := JSON(map[string]string{s: s})
		yaml, err := YAML(data)
		if err != nil {
			t.Fatal(err)
		}
		all := string(data) + Line(s) + Cell(s) + strings.NewReplacer("\n", "", "\t", "").Replace(Text(s)+string(yaml))
		if !utf8.ValidString(all) || strings.ContainsFunc(all, func(c rune) bool { return unicode.In(c, unicode.Cc, unicode.Bidi_Control) }) {
			t.Fatalf("raw control character in %q", all)
		}
		if !utf8.ValidString(s) || len(yaml) > maxImplicitKey {
			return
		}
		var back map[string]string
		if err := json.Unmarshal(data, &back); err != nil || back[s] != s {
			t.Fatalf("JSON %s: %v", data, err)
		}
		docs, err := files.ParseYAML(string(yaml))
		if err != nil || docs[0].Keys[0].Text != s || docs[0].Values[0].Text != s || docs[0].Values[0].Kind != files.YAMLText {
			t.Fatalf("YAML %q: %v", yaml, err)
		}
	})
}
