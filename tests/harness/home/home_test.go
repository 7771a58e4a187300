package home

import (
	"os"
	"strings"
	"testing"
)

func TestImportReplacesTheHome(t *testing.T) {
	for name, find := range map[string]func() (string, error){"home": os.UserHomeDir, "configuration": os.UserConfigDir} {
		if dir, err := find(); err != nil || own == "" || !strings.HasPrefix(dir, own) {
			t.Errorf("the %s directory is %q (%v), want it below %q", name, dir, err, own)
		}
	}
}

// These are the variables from which Go and sluice derive the user's directories, on any system.
func TestEverySystemIsCovered(t *testing.T) {
	before := os.Getenv("HOME")
	New(t)
	dir := os.Getenv("HOME")
	for _, name := range []string{"HOME", "USERPROFILE", "AppData", "XDG_CONFIG_HOME", "XDG_STATE_HOME"} {
		if got := os.Getenv(name); dir == before || !strings.HasPrefix(got, dir) {
			t.Errorf("%s is %q, want it below a new home", name, got)
		}
	}
}
