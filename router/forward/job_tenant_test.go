package forward

import "testing"

// A depth that a peer has stated can select only a prefix of the queue's own name.
func TestTenantPrefix(t *testing.T) {
	for queue, byDepth := range map[string][3]string{
		"jobs":           {"", "", ""},
		"acme/jobs":      {"", "acme/", "acme/"},
		"acme.eu/jobs":   {"", "acme.eu/", "acme.eu/"},
		"acme/beta/eu/q": {"", "acme/", "acme/beta/"},
	} {
		for depth, want := range byDepth {
			if got := tenantPrefix(queue, depth); got != want {
				t.Errorf("%q at depth %d: got %q, want %q", queue, depth, got, want)
			}
		}
	}
}
