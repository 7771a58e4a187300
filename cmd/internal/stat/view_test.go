package stat

import "testing"

// Only an edge router knows its clients' subscriptions and its connections to brokers.
func TestAllIncludesEdges(t *testing.T) {
	for v, want := range map[*View]bool{subscriptions: true, network: true, traffic: true, nodes: false} {
		if got := v.IncludesEdges(); got != want {
			t.Errorf("%s: %v, want %v", v.Name, got, want)
		}
	}
}
