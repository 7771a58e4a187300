package drift

import (
	"fmt"
	"strings"
	"testing"
)

// Routers of the previous release compare the digest of exactly this text with their own.
func TestFormatEdge_IsStable(t *testing.T) {
	rules := map[string]Rule{Default: {Distribution: "balanced"}, "q/#": {Distribution: "closest", Egress: 1, Options: "redeliver=yes"}}
	got := formatEdge.encode(rules, []Section{{Key: Key{Kind: LinkRoute, Name: "r", Part: "in"}}})
	if want := `{"":{"d":"balanced"},"q/#":{"d":"closest","e":1,"o":"redeliver=yes"}}` + "\n" + `[{"k":"linkRoute","n":"r","p":"in"}]`; got.text != want {
		t.Errorf("got %s, want %s", got.text, want)
	}
}

func TestFormatEdge_HasNoPolicy(t *testing.T) {
	got := formatEdge.encode(nil, []Section{{Key: Key{Kind: Policy}}, {Key: Key{Kind: Vhost, Name: "tenant"}}})
	if got != formatEdge.encode(nil, nil) {
		t.Errorf("got %s", got.text)
	}
}

// A later version may send more kinds and attributes.
func TestCompareSections_IgnoresWhatItDoesNotKnow(t *testing.T) {
	local := decodeSections(`[{"k":"policy","a":{"x":"1","old":"1"}}]`, nil)
	if got := compareSections(local, `[{"k":"policy","a":{"x":"1","new":"2"}},{"k":"future"}]`, betweenInteriors); got != nil {
		t.Errorf("got %v", got)
	}
}

func TestCompareSections_IsBounded(t *testing.T) {
	var many []Section
	for i := range 2 * maxExtraSections {
		many = append(many, Section{Key: Key{Kind: LinkRoute, Name: fmt.Sprint(i)}})
	}
	text := formatEdge.encode(nil, many).sections()
	if n := len(decodeSections(text, sectionSet{})); n != maxExtraSections {
		t.Errorf("%d sections are kept", n)
	}
	if n := len(compareSections(sectionSet{}, text, betweenInteriors)); n != maxDifferences {
		t.Errorf("%d differences", n)
	}
	huge := formatInterior.encode(map[string]Rule{}, []Section{{Key: Key{Kind: Vhost, Name: strings.Repeat("x", maxRulesBytes)}}})
	if huge.decode(nil) == nil || decodeSections(huge.sections(), nil) != nil {
		t.Errorf("too many sections must leave only the rules: %.100s", huge.text)
	}
}

func FuzzCompareSections(f *testing.F) {
	f.Add(`[{"k":"policy","a":{"x":"1"}},{"k":"vhost","n":"v","p":"g"}]`, `[{"k":"policy","a":{"x":"2"}},{"k":"linkRoute","l":true}]`)
	f.Fuzz(func(t *testing.T, x, y string) {
		local := decodeSections(x, nil)
		if got := compareSections(local, x, betweenInteriors); got != nil {
			t.Errorf("differs from itself: %v", got)
		}
		for _, d := range compareSections(local, y, toEdge) {
			if d.Attribute == "" && d.Local != Present {
				t.Errorf("an edge router's own section is reported: %v", d)
			}
		}
	})
}
