package files

import (
	"os"
	"strings"
	"testing"
)

func TestReasonNamesTheSandbox(t *testing.T) {
	own, other := t.TempDir(), t.TempDir()
	if err := os.Symlink(other+"/hidden", own+"/link"); err != nil {
		t.Fatal(err)
	}
	for path, hidden := range map[string]bool{
		own + "/key": false, own + "/tls/key": false,
		other + "/key": true, own + "-2/key": true, own + "/link": true, own + "/link/key": true,
	} {
		for sandbox, want := range map[string]bool{"/etc/sluice:" + own: hidden, "": false} {
			t.Setenv("SLUICE_SANDBOX", sandbox)
			reason := Reason(Regular(path))
			if strings.Contains(reason, "BindReadOnlyPaths=") != want {
				t.Errorf("in the sandbox %q: %s", sandbox, reason)
			}
		}
	}
}
