package subscription

import (
	"strings"
	"testing"

	"sluice/router/address/filter"
)

func sharedWith(t *testing.T, selector string) (Spec, *filter.Filter) {
	t.Helper()
	f, err := filter.ParseSelector(selector)
	if err != nil {
		t.Fatal(err)
	}
	s := Spec{Address: "t/a", Share: "s"}
	s.SetFilter(f)
	return s, f
}

// Workers at different releases share a subscription only if these names stay as they are.
func TestNamesAreStable(t *testing.T) {
	for selector, want := range map[string]string{
		"":      "oACgA3QvYaABc6AAoAA",
		"k = 1": "oACgA3QvYaABc6AAoArACAJQAaEDaz0x",
		"k = '" + strings.Repeat("x", 4000) + "'": "oACgA3QvYaABc6AAoFTAUgJQAaFNJ3NoYTI1NjoxYzhiMmU2ZGU5ZTM2OTc1NTE5NTk5NDUwMGUyZjcxMmUzMDEwMGNiNjcxYWYyODdiM2U1ODI5MmZlNDY5YmJhJzw-Jyc",
	} {
		if s, _ := sharedWith(t, selector); s.Name() != Prefix+want {
			t.Errorf("%.20s: %s", selector, s.Name())
		}
	}
}

func TestOnlyFiltersThatDoNotFitAreReplaced(t *testing.T) {
	for length := 1400; length < 1600; length++ {
		s, f := sharedWith(t, "k = '"+strings.Repeat("x", length)+"'")
		inline := s
		inline.Filter = f.Key()
		if fits := inline.Validate() == nil; s.Validate() != nil || fits != (s == inline) || fits == s.StandsFor(f) {
			t.Fatalf("%d bytes: fits %v, and the name has %.30q", length, fits, s.Filter)
		}
	}
}

func TestPlaceholder(t *testing.T) {
	s, _ := sharedWith(t, "k = '"+strings.Repeat("x", 2000)+"'")
	_, other := sharedWith(t, "k = '"+strings.Repeat("y", 2000)+"'")
	if s.StandsFor(other) {
		t.Error("it stands for another filter")
	}
	f, err := filter.Decode(s.Filter)
	var m filter.Message
	if m.Reset(nil, true); err != nil || f.Match(&m) != filter.Matched {
		t.Errorf("it does not match every message: %v", err)
	}
	if copied, _ := sharedWith(t, f.String()); copied == s || !copied.StandsFor(f) {
		t.Error("a client that writes it joins the subscription without its filter")
	}
}
