package platform

import (
	"runtime"
	"testing"

	"sluice/router/control/measure"
)

func bracket(word string) string { return "<" + word + ">" }

func TestRequote(t *testing.T) {
	for command, want := range map[string]string{
		`stat links orders --router A`:      `stat links orders --router A`,
		`stat links 'x&calc&' --edge 'a b'`: `stat links <x&calc&> --edge <a b>`,
		`stat links 'it'\''s&calc'`:         `stat links <it's&calc>`,
		`stat links 'a"&calc' 'b"'`:         `stat links <a"&calc> <b">`,
		`stat links $'a\x0a&calc'`:          `stat links <a\x0a&calc>`,
		`stat links %PATH%`:                 `stat links <%PATH%>`,
		`stat links "it's" --edge "it's"`:   `stat links "it's" --edge "it's"`,
	} {
		if got := requote(command, bracket); got != want {
			t.Errorf("%s becomes %s, want %s", command, got, want)
		}
	}
}

// Whatever name a Unix router has quoted comes out as one word.
func FuzzRequote(f *testing.F) {
	if runtime.GOOS == "windows" {
		f.Skip("needs the quoting of a Unix router")
	}
	for _, name := range []string{"a b", "'", "''&", `\'"`, "\n'", "%a%", "$"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		quoted := measure.Argument(name)
		got := requote("stat "+quoted+" -a", func(string) string { return "WORD" })
		if got != "stat WORD -a" && (quoted != name || got != "stat "+name+" -a") {
			t.Errorf("%s becomes %s", quoted, got)
		}
	})
}
