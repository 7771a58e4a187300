package files

import (
	"fmt"
	"strings"
	"testing"

	"sluice/tests/harness/slow"
)

// flat shows a value on one line, with text in angle brackets.
func flat(v *YAMLValue) string {
	var parts []string
	for i, child := range v.Values {
		parts = append(parts, flat(child))
		if v.Kind == YAMLMap {
			parts[i] = v.Keys[i].Text + "=" + parts[i]
		}
	}
	switch v.Kind {
	case YAMLList, YAMLMap:
		return fmt.Sprint(parts)
	case YAMLText, YAMLBlockText:
		return "<" + v.Text + ">"
	}
	return v.Text
}

// nbsp lets tests show a no-break space as a middle dot.
func nbsp(s string) string { return strings.ReplaceAll(s, "·", "\u00a0") }

var brackets = strings.Repeat("[", 100)

var yamlCases = map[string]string{
	"[0123, 1e3, no, 0x1F, +49, 1_0, .inf, !!str 5, 5, 1.10, True]": "[<0123> <1e3> <no> <0x1F> <+49> <1_0> <.inf> <5> 5 1.10 True]",

	"null: a\n007: b\tc # gr\xf6\xdfe\n":                                        "[null=<a> 007=<b\tc>]",
	"a:·\n··-·b:·c·#·d\n· · e: ·[f,·'g']·\n":                                    "[a=[[b=<c> e=[<f> <g>]]]]",
	"a: b·c:·d\ne: '·f·'\n":                                                     "[a=<b·c:·d> e=<·f·>]",
	"password: ·a·#b·\nkey-password:·c\n":                                       "[password=<·a·#b·> key-password=<c>]",
	"a: | # c\n  ·b # d·\n\n  '\ne:·|\n··f\n":                                   "[a=<·b # d·\n\n'\n> e=<f\n>]",
	"a: it's\n  \"so\nb:·'it''s # c'\n":                                         "[a=<it's \"so> b=<it's # c>]",
	"- &a {x: 1, y: 1}\n- <<: *a\n  x: 2\n":                                     "[[x=1 y=1] [y=1 x=2]]",
	"- &a {x: 1}\n- &b {x: 2, y: 2, z: 2}\n- z: 3\n  <<: [*a, *b]\n":            "[[x=1] [x=2 y=2 z=2] [x=1 y=2 z=3]]",
	"- &a 1\n- &b [*a]\n- &a 2\n- *b\n":                                         "[1 [1] 2 [1]]",
	"a:\n- b:\n  c:\n    - - 1\n      - 2\n- d\n&k e: 1\nf:\ng: {\n  h: 1\n}\n": "[a=[[b= c=[[1 2]]] <d>] e=1 f= g=[h=1]]",

	"a: &m\n  x: 1\n  y:\nb: *m\n":                   "[a=[x=1 y=] b=[x=1 y=]]",
	"a: &m !!map\n  x: 1\nb: &s\n- 1\n- 2\nc: *s\n":  "[a=[x=1] b=[1 2] c=[1 2]]",
	"- &k x: 1\n  y: *k\n":                           "[[x=1 y=<x>]]",
	"{a, 'b', c: , d: [1, 2], e: {}, f: {g},\n h\n}": "[a= b= c= d=[1 2] e=[] f=[g=] h=]",

	"a: '" + brackets + "' #" + brackets + "\nb: >-\n  " + brackets: "[a=<" + brackets + "> b=<" + brackets + ">]",
}

func TestYAMLValues(t *testing.T) {
	for text, want := range yamlCases {
		docs, err := ParseYAML(nbsp(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := flat(docs[0]); got != nbsp(want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestYAMLBatchesGiveTheSameValues(t *testing.T) {
	for text := range yamlCases {
		want, _ := ParseYAML(nbsp(text))
		clean, _ := prescanYAML(nbsp(text))
		for size := range 12 {
			body, err := parseInBatches(splitDocuments(tokenize(clean))[0], size)
			if err != nil {
				t.Fatalf("%q in batches of %d: %v", text, size, err)
			}
			r := resolver{anchors: map[string]*YAMLValue{}}
			if got, err := r.resolve(body); err != nil || flat(got) != flat(want[0]) {
				t.Errorf("%q in batches of %d: %v, %v", text, size, got, err)
			}
		}
	}
}

func TestYAMLLimitsComeBeforeTheLexer(t *testing.T) {
	for _, level := range []string{"[", "{a: ", "- ", "? ", "a: ", "[\n", "[']', ", "[ #]\n", "&a ", "&[", "!!seq "} {
		if _, err := prescanYAML(strings.Repeat(level, 100)); err == nil || !strings.Contains(err.Error(), tooDeep) {
			t.Errorf("%q: %v", level, err)
		}
	}
	if _, err := prescanYAML("[" + strings.Repeat("abcd,", maxYAMLTokens)); err == nil {
		t.Error("too many tokens were accepted")
	}
}

func TestYAMLOfTinyItems(t *testing.T) {
	slow.Test(t)
	megabyte := func(item string) string { return strings.Repeat(item, 1<<20/len(item)) }
	for _, text := range []string{
		"[" + megabyte("a,"), "[" + megabyte("ab, "), "[" + megabyte("{},"), "{" + megabyte("a,"),
		megabyte("- 1\n"), megabyte("-\n"), megabyte("a: b\n"), megabyte("? a\n"), megabyte("#\n"),
		megabyte("#") + "\n" + megabyte("- a\n"),
	} {
		if _, err := prescanYAML(text); err == nil || !strings.Contains(err.Error(), tooManyTiny) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
	for _, text := range []string{
		"[" + megabyte("{prefix: a1},"), "[" + megabyte("u12,"), megabyte("g123: {<<: *d, users: u123}\n"),
	} {
		if _, err := prescanYAML(text); err != nil {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func TestYAMLOfManyItemsUnderLongNames(t *testing.T) {
	key, list := strings.Repeat("k", maxKeyBytes), "["+strings.Repeat("a,", 1000)+"]"
	for _, text := range []string{
		strings.Repeat("{"+key+": ", 50) + list + strings.Repeat("}", 50),
		"? " + strings.Repeat(key, 50) + "\n: " + list,
	} {
		if _, err := ParseYAML(text); err == nil || !strings.Contains(err.Error(), tooManyDeep) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func TestLongYAMLIsBatchedOrRefused(t *testing.T) {
	slow.Test(t)
	for _, entry := range []string{"? name\n", "&a name: 1\n", "!!str name:\n"} {
		_, err := ParseYAML(strings.Repeat(entry, maxBatchEntries+1))
		if err == nil || !strings.Contains(err.Error(), tooManyOdd) {
			t.Errorf("%q: %v", entry, err)
		}
	}
	for head, entry := range map[string]string{
		"%YAML 1.2\n---\na:\n":       "- name: 1\n",
		"---\nb: 1\n'a': &a\n":       "  - &b {name: 1}\n",
		"a:\n- b: &b {c: 1}\n  d:\n": "    name:\n      <<: *b\n",
		"- - a\n  - b: !!map\n":      "      name: |\n        text\n",
	} {
		if _, err := ParseYAML(head + strings.Repeat(entry, maxBatchEntries+1)); err != nil {
			t.Errorf("%q: %v", head, err)
		}
	}
}

func TestTokenizeStopsAtTheFirstMistake(t *testing.T) {
	if n := len(tokenize(strings.Repeat("@", 100))); n != 1 {
		t.Errorf("got %d tokens", n)
	}
}

func TestYAMLMistakes(t *testing.T) {
	aliases := func(n int) string { return "- [" + strings.Repeat("*a, ", n) + "]\n" }
	for text, want := range map[string]string{
		"a: gr\xf6\xdfe":                  "line 1, column 4: the text is not UTF-8",
		"a: !vault b":                     "tag is not supported",
		"a: !!binary Yg==":                "tag is not supported",
		"a: &a [*a]":                      "anchor",
		"<<: [1]":                         "<< must have a map",
		strings.Repeat("k", 2000) + ": 1": "name cannot be longer",
		"- &a x\n" + strings.Repeat("- &a [*a]\n", 70):                                 tooDeep,
		"- &a " + strings.Repeat("x", 100_000) + "\n" + aliases(500):                   "aliases repeat",
		strings.Repeat("---\n- &a ["+strings.Repeat("1, ", 300)+"]\n"+aliases(300), 2): "aliases repeat",
	} {
		if _, err := ParseYAML(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

func FuzzParseYAML(f *testing.F) {
	for text := range yamlCases {
		f.Add(nbsp(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		docs, err := ParseYAML(text)
		if err != nil && (docs != nil || strings.Contains(err.Error(), "\n")) {
			t.Fatalf("%d documents with %q", len(docs), err)
		}
		// The prescan may change spaces only.
		clean, err := prescanYAML(text)
		if err == nil && !strings.ContainsFunc(text, func(c rune) bool { return c > '~' }) && clean != text {
			t.Fatalf("ASCII text became %q", clean)
		}
	})
}

func BenchmarkParseYAML(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		text := strings.Repeat("address:\n  prefix: a\n", n)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				if _, err := ParseYAML(text); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkYAMLLargeMap(b *testing.B) {
	for name, parts := range map[string][3]string{"anchored": {"a: &a\n", "  k%d: 1\n", ""}, "flow": {"{", "k%d, e%[1]d: ,\n", "}"}} {
		for _, n := range []int{10_000, 100_000} {
			text := []byte(parts[0])
			for i := range n {
				text = fmt.Appendf(text, parts[1], i)
			}
			b.Run(fmt.Sprint(name, n), func(b *testing.B) {
				for b.Loop() {
					if _, err := ParseYAML(string(text) + parts[2]); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// Released versions read these, and 0.1 wrote the first three to contexts.yaml. go.yaml.in/yaml v4.0.0 refuses
// them, or silently reads another value.
func TestYAMLOfEarlierReleases(t *testing.T) {
	for text, want := range map[string]string{
		"password: a\x1bb\n":          "[password=<a\x1bb>]",
		"password: a\u0085b\n":        "[password=<a\u0085b>]",
		"password: a\u2028b\n":        "[password=<a\u2028b>]",
		"{password: a\u0085b}\n":      "[password=<a\u0085b>]",
		"%YAML 1.2\n---\na: b\n":      "[a=<b>]",
		`{"a": "\ud83d\ude00"}`:       "[a=<😀>]", // JSON, as Python writes it
		"password: ,a\nusername: }\n": "[password=<,a> username=<}>]",
		"a: [b:]\n":                   "[a=[<b:>]]",
		"a: {b: -}\n":                 "[a=[b=<->]]",
	} {
		docs, err := ParseYAML(text)
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := flat(docs[0]); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestYAMLColumnsIgnoreTrailingSpaces(t *testing.T) {
	var columns func(v *YAMLValue) []int
	columns = func(v *YAMLValue) []int {
		all := []int{v.Column}
		for _, item := range v.Values {
			all = append(all, columns(item)...)
		}
		return all
	}
	read := func(text string) string {
		docs, err := ParseYAML(text)
		if err != nil {
			position, _, _ := strings.Cut(err.Error(), ":")
			return position
		}
		return fmt.Sprint(columns(docs[0]))
	}
	for _, text := range []string{"- a$\n- größe x$\n- 12$\n- 'q'$\n- b # b$\n- true$\r\n- z$", "- [a, a$\n  ]\n", "a: 'b' c$\n", "a: 1\n'b': 2\nc$\n"} {
		for _, spaces := range []string{" ", "    ", " \t"} {
			if got, want := read(strings.ReplaceAll(text, "$", spaces)), read(strings.ReplaceAll(text, "$", "")); got != want {
				t.Errorf("%q with %q: got %s, want %s", text, spaces, got, want)
			}
		}
	}
}

func TestYAMLWarnsOfMalformedEscapes(t *testing.T) {
	for want, escapes := range []string{
		`\x00 \xFf \ud7ff \uE000 \udbff\udfff \U0000d7ff \U00010000 \U0010FFFF \\x \"x`,
		`\x \x4 \x4g \xéé \x+1 \u \u123 \user01 \U0000004 \Uploader01 \U00110000 \UFFFFFFFF \U0000D800 \udc00 \ud800 \ud800\udcxy \x41\x \\\x`,
	} {
		for escape := range strings.FieldsSeq(escapes) {
			for _, format := range []string{`a: "%s"`, `{"%s": b}`, "- ['\"', \"\t\", &a \"b\n  %s\"] # \"\\x\"\n- *a"} {
				text := fmt.Sprintf(format, escape)
				if got := YAMLWarnings(text); len(got) != want {
					t.Errorf("%s has the warnings %v, want %d", text, got, want)
				}
			}
		}
	}
}
