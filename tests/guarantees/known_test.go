package guarantees

import (
	"flag"
	pathpkg "path"
	"strings"
	"testing"
)

var runKnown = flag.Bool("known", false, "also run the cells and checks that are listed as known failures")

// deferredChecks lists the checks of the mixed test that the router does not pass yet, with their faults.
// Remove an entry together with its fault.
var deferredChecks = map[string]string{}

func deferred(check string) bool { return deferredChecks[check] != "" && !*runKnown }

// knownFailures lists cells that fail because of a fault in the router. A * in a name
// stands for every value of that dimension. Remove an entry together with its fault.
var knownFailures = []struct {
	reason string
	cells  []string
}{}

func skipKnownFailure(t *testing.T) {
	_, name, _ := strings.Cut(t.Name(), "/")
	for _, known := range knownFailures {
		for _, pattern := range known.cells {
			match, err := pathpkg.Match(pattern, name)
			if err != nil {
				t.Fatalf("known failure %q: %v", pattern, err)
			}
			if match && !*runKnown {
				t.Skip("known failure:", known.reason)
			}
		}
	}
}
