package crash

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"sluice/router/control/config"
)

// DefaultDir returns where the service or the user keeps reports, or "none".
func DefaultDir() string {
	if dir, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":"); dir != "" { // set by systemd
		return filepath.Join(dir, "crashes")
	}
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "sluice", "crashes")
	}
	home, err := os.UserHomeDir()
	if info, _ := os.Stat(home); err != nil || info == nil { // a service account's home is not for the router to create
		return "none"
	}
	return filepath.Join(home, ".local", "state", "sluice", "crashes")
}

var generatedID = regexp.MustCompile(`^(Standalone|Interior|Edge)_[A-Z2-7]{15}$`)

// StableName identifies a router across restarts. Its ID alone would not do: that may be the host's name, or new at each start.
func StableName(cfg *config.Config) string {
	name := generatedID.ReplaceAllString(cfg.Router.ID, "")
	if len(cfg.Listeners) > 0 {
		name += " " + cfg.Listeners[0].Address()
	}
	return name
}
