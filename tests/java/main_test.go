package java

import (
	"flag"
	"os"
	"testing"

	"sluice/tests/harness"
)

var (
	timeout = flag.Duration("java.timeout", harness.Patience, "how long a scenario waits for something that should happen at once")
	showLog = flag.Bool("java.log", false, "print the logs of the JVMs and routers")
	full    = os.Getenv("SLUICE_FULL") != ""
)

func TestMain(m *testing.M) {
	code := m.Run()
	stopSharedRunner()
	harness.Cleanup()
	os.Exit(code)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
