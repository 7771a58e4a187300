package crash

import (
	"os"
	"path/filepath"
	"regexp"

	"sluice/router/control/config"
	"sluice/router/control/files"
)

// DefaultDir returns the directory for crash reports within [files.StateDirectory], $XDG_STATE_HOME or ~/.local/state, in that
// order of preference. It returns "none" if the first two are unusable and the user has no home directory.
func DefaultDir() string {
	if dir := files.StateDirectory(); dir != "" {
		return filepath.Join(dir, "crashes")
	}
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "sluice", "crashes")
	}
	home, err := os.UserHomeDir()
	if info, _ := os.Stat(home); err != nil || info == nil { // the router must not create a service account's home
		return "none"
	}
	return filepath.Join(home, ".local", "state", "sluice", "crashes")
}

var generatedID = regexp.MustCompile(`^(Standalone|Interior|Edge)_[A-Z2-7]{15}$`)

// StableName identifies a router across restarts, by its ID and the address of its first listener. The ID alone is not
// enough: it may be the host name, which several routers can share, or be generated at each start, in which case it is left
// out.
func StableName(cfg *config.Config) string {
	name := generatedID.ReplaceAllString(cfg.Router.ID, "")
	if len(cfg.Listeners) > 0 {
		name += " " + cfg.Listeners[0].Address()
	}
	return name
}
