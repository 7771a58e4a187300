package schema

import (
	"cmp"
	"strings"
	"testing"
)

func TestNaturalOrder(t *testing.T) {
	sorted := []string{"", "0.9.0", "0.9.0+20270108171022.8b544d9f3ef2", "0.10.0", "1", "a", "a1", "a1b", "a1c", "a2", "a9", "a010", "a11", "b"}
	for i, a := range sorted {
		for j, b := range sorted {
			if got := CompareNatural(a, b); got != cmp.Compare(i, j) {
				t.Errorf("%q and %q compare as %d", a, b, got)
			}
		}
	}
}

func TestNamesThatAreEmptyOrLong(t *testing.T) {
	long := strings.Repeat("x", 65)
	if a, b := Distance(long, "x"), Distance("x", long); a != 65 || b != 65 {
		t.Errorf("the distances are %d and %d, want the length of the longer name", a, b)
	}
	for name, want := range map[string]string{"": "", "hostOfTheListener": "host", "host" + long: ""} {
		if got := Nearest(name, []string{"a", "host"}); got != want {
			t.Errorf("%q is nearest to %q, want %q", name, got, want)
		}
	}
}
