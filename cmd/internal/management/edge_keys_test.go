package management

import "testing"

func TestReplyAddressesAreNoEdgeRouters(t *testing.T) {
	for key, want := range map[string]bool{
		"Hoslo": true, "Htemp.site": true, "M0oslo": false,
		"Hoslo/temp.A3GXU4BZRGSW2YX": false, "Hoslo/temp.A3GXU4BZRGSW2YX/$management": false,
	} {
		if id, got := edgeOf(key); got != want || got && id != key[1:] {
			t.Errorf("edgeOf(%q) = %q, %v", key, id, got)
		}
	}
}
