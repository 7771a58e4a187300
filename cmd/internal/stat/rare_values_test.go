package stat

import (
	"testing"

	"sluice/router/address"
)

func TestColumnWithoutAttributesIsAlwaysServed(t *testing.T) {
	served := map[string]bool{"a": true}
	for i, c := range []struct {
		column Column
		want   bool
	}{
		{Column{}, true},
		{Column{any: true}, true},
		{Column{needs: []string{"a", "b"}}, false},
		{Column{needs: []string{"b", "a"}, any: true}, true},
		{Column{needs: []string{"b"}, any: true}, false},
	} {
		if got := c.column.in(served); got != c.want {
			t.Errorf("case %d: got %v", i, got)
		}
	}
}

func TestInternalKeysAreLocal(t *testing.T) {
	for key, want := range map[string]bool{"L" + address.Protocol + "/a": true, "M0" + address.Protocol + "/a": false, "Ltemp.a": false} {
		if got := isInternal(key); got != want {
			t.Errorf("%s: got %v", key, got)
		}
	}
}
