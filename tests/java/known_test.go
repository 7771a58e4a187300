package java

import (
	"flag"
	"testing"

	"sluice/tests/harness"
)

var runKnown = flag.Bool("known", false, "also run the scenarios that are listed as known failures")

func skipKnownFailure(t *testing.T) {
	if !*runKnown {
		harness.Summarize(t, "known failure: JMS scenarios through routers")
		t.Skip("known failure")
	}
}
