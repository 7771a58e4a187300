package tooling

import (
	"strings"
	"testing"
)

func TestStagesReportAFailure(t *testing.T) {
	w := newWorkspace(t, ".ci/stages")
	w.write("Makefile", "good:\n\t@echo ran with CI=$(CI)\nbad:\n\t@false\n")
	wantOutput(t, w.run("bash", ".ci/stages", "good"), "ran with CI=1", "total")
	for args, continues := range map[string]bool{"bad good": false, "-k bad good": true} {
		out, err := w.try("bash", "-c", "bash .ci/stages "+args)
		if err == nil || strings.Contains(out, "ran with") != continues {
			t.Errorf("%s: %v\n%s", args, err, out)
		}
		wantOutput(t, out, "FAILED", "total")
	}
}
