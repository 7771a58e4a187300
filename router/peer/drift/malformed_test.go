package drift

import (
	"strings"
	"testing"
)

// A neighbour's text is used entirely or not at all.
func TestDecode_Malformed(t *testing.T) {
	const rules, sections = `{"a":{"d":"closest"},"b":{"d":"balanced"}}`, `[{"k":"` + Vhost + `","n":"v","a":{"x":"1"}}]`
	if set := (snapshot{text: rules}).decode(nil); set == nil || len(set.rules) != 2 || len(decodeSections(sections, nil)) != 1 {
		t.Fatal("the valid texts are refused")
	}
	for n := range len(rules) {
		if (snapshot{text: rules[:n]}).decode(nil) != nil {
			t.Errorf("%s is accepted", rules[:n])
		}
	}
	for n := range len(sections) {
		if decodeSections(sections[:n], nil) != nil {
			t.Errorf("%s is accepted", sections[:n])
		}
	}
	if (snapshot{text: `{"a":{"d":1}}`}).decode(nil) != nil || decodeSections(strings.Replace(sections, `"1"`, "1", 1), nil) != nil {
		t.Error("a number is accepted for a string")
	}
}
