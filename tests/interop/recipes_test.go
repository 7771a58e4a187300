package interop

import (
	"regexp"
	"testing"

	"sluice/tests/harness/terminal"
)

// TestRecipes runs the guide's recipes that need no broker. The others are in tests/brokers and tests/java.
func TestRecipes(t *testing.T) {
	for _, name := range []string{"request-reply", "work-queue", "devices", "two-sites"} {
		t.Run(name, func(t *testing.T) {
			s := terminal.New(t)
			s.InstallProton()
			// The numbers of unanswered and resent requests must be those on the page.
			s.Varying = regexp.MustCompile(`\d{14}|\d+ of \d+ requests|\d+ answered twice`)
			s.Recipe(name)
		})
	}
}
