package address

import "testing"

func TestClassNames(t *testing.T) {
	for class, want := range map[Class]string{
		Mobile: "mobile", Local: "local", Topological: "topological", Router: "router", Area: "area", Edge: "edge", 0: "none", 'X': "class X",
	} {
		if got := class.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestKeysAtTheLimitsOfPhases(t *testing.T) {
	for key, valid := range map[string]bool{"M/q": false, "M0q": true, "M9q": true, "M:q": false, "MFq": true, "M0": true, "M": false} {
		if a, ok := ParseKey(key); ok != valid || (ok && a.String() != key) || (!ok && a.Key() != "") {
			t.Errorf("%s: got %q, %v", key, a, ok)
		}
	}
}
