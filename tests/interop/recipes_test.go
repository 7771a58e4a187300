package interop

import (
	"path/filepath"
	"regexp"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// TestRecipes runs the guide's recipes that need no broker. The others are in tests/brokers and tests/java.
func TestRecipes(t *testing.T) {
	for _, name := range []string{"request-reply", "work-queue", "devices"} {
		t.Run(name, func(t *testing.T) {
			s := terminal.New(t)
			s.InstallProton()
			// The numbers of unanswered and resent requests must be those on the page.
			s.Varying = regexp.MustCompile(`\d{14}|\d+ of \d+ requests|\d+ answered twice`)
			s.Recipe(name)
		})
	}
}

func TestRecipes_Events(t *testing.T) {
	s := terminal.New(t)
	s.InstallProton()
	s.Repeated = regexp.MustCompile(`^(sort|ls) `)
	s.Recipe("events")
}

func TestRecipes_OfficeAndShops(t *testing.T) {
	s := terminal.New(t)
	s.InstallProton()
	s.Install("node", "env", "NODE_PATH="+filepath.Join(harness.Root(), "tests/interop/rhea/node_modules"), rhea(t)[0])
	s.Repeated = regexp.MustCompile(`^sluice send prices`)
	s.Recipe("office-and-shops")
}
