package java

import (
	"slices"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/uploads"
)

//ci:clients
func TestBrokenUpload(t *testing.T) {
	harness.SkipQuickRun(t, "a JVM")
	args := slices.Concat(cheap, []string{"-cp", classPath(t), "sluice.applications.Sizes"})
	uploads.Test(t, uploads.Process(harness.Tool(t, "java"), args...))
}
