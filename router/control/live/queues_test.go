package live

import (
	"strings"
	"testing"
)

func TestPatternsOverlap(t *testing.T) {
	for pair, want := range map[string]bool{
		"a a": true, "a b": false, "a a/b": false, "a/# a": true, "a/*/# a": false, "a/* */b": true, "a/* */b/c": false,
		"# a/b": true, "a/# #/b": true, "a/# b/#": false, "#/a #/b": false, "a/#/c a/b/b/c": true, "a/#/c a/b/b": false,
		"#/a/# b/*": true, "#/a/# b/c": false, "*/jobs/# acme/*/north": true,
	} {
		first, second, _ := strings.Cut(pair, " ")
		a, b := strings.Split(first, "/"), strings.Split(second, "/")
		if overlap(a, b) != want || overlap(b, a) != want {
			t.Errorf("%s: want %t", pair, want)
		}
	}
}
