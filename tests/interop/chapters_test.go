package interop

import (
	"regexp"
	"testing"

	"sluice/tests/harness/terminal"
)

// The examples with which these chapters begin work as written.
func TestGuideChapters(t *testing.T) {
	for _, name := range []string{"first-messages", "configuration", "access", "tenants", "certificates", "commands", "delivery", "flow-control"} {
		t.Run(name, func(t *testing.T) {
			s := terminal.New(t)
			s.Repeated = regexp.MustCompile(`^sluice stat`)
			s.Chapter(name)
		})
	}
}
