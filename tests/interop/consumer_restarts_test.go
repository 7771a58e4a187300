package interop

import (
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/restarts"
)

func TestDefaultsKeepMessages(t *testing.T) {
	harness.SkipQuickRun(t, "routers as processes")
	t.Run("go-amqp", func(t *testing.T) { restarts.Test(t, harness.Program(t, "tests/interop/goamqp/jobs")) })
	t.Run("proton", func(t *testing.T) { restarts.Test(t, proton(t)[0], "proton/jobs.py") })
	t.Run("rhea", func(t *testing.T) { restarts.Test(t, rhea(t)[0], "rhea/jobs.js") })
}
