package render

import (
	"strings"
	"testing"
)

func TestLongKeysAreExplicit(t *testing.T) {
	key := strings.Repeat("k", maxImplicitKey)
	for key, want := range map[string]string{key: key + ": 1", key + "k": "? " + key + "k\n: 1"} {
		if got, err := YAML([]byte(`{"` + key + `": 1}`)); err != nil || strings.TrimSpace(string(got)) != want {
			t.Errorf("a key of %d bytes: got %q, %v", len(key), got, err)
		}
	}
}
