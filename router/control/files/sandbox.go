package files

import (
	"os"
	"path/filepath"
	"slices"
)

// SandboxHint returns a continuation for the message about a missing file, if the systemd unit may hide that file. Otherwise
// it returns "".
func SandboxHint(err *os.PathError) string {
	if !os.IsNotExist(err) || !mayBeHidden(Whole(err.Path)) {
		return ""
	}
	return `, or the service's sandbox hides it (see BindReadOnlyPaths= in "sluice guide operating")`
}

// mayBeHidden reports whether a file that was not found may exist outside the sandbox of the systemd unit. The unit
// lists the service's own directories, which it sees whole, in SLUICE_SANDBOX.
func mayBeHidden(path string) bool {
	own := filepath.SplitList(os.Getenv("SLUICE_SANDBOX"))
	if len(own) == 0 {
		return false
	}
	for ; !slices.Contains(own, path); path = filepath.Dir(path) {
		_, notLink := os.Readlink(path) // a link may lead out of those directories
		if notLink == nil || path == filepath.Dir(path) {
			return true
		}
	}
	return false
}
