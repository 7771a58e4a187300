package java

import (
	"slices"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/restarts"
)

func TestDefaultsKeepMessages(t *testing.T) {
	harness.SkipQuickRun(t, "a JVM")
	java := []string{harness.Tool(t, "java"), "-cp", classPath(t)}
	restarts.Test(t, slices.Concat(java, cheap, []string{"sluice.applications.PlainJms"})...)
}
