package trace

import (
	"strings"
	"testing"
)

// A receiver that is too slow is neither missing, nor is its selector the cause.
func TestSlowReceiverIsTheCause(t *testing.T) {
	for _, selector := range []string{"", "n = 1"} {
		slow := &Step{Kind: Receiver, Name: "idle", Status: Skipped, Reason: TooSlow, Selector: selector}
		r := (&walk{Root: &Step{Kind: Router, Name: "A", Steps: []*Step{slow}}}).finish()
		if r.Result != Released || !strings.Contains(r.Summary, "receiver idle is skipped as too slow") {
			t.Errorf("selector %q: %s", selector, r.Summary)
		}
	}
}
