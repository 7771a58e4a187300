package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/rs/zerolog"

	"sluice/cmd/internal/crash"
	"sluice/router/control/config"
	"sluice/router/control/measure"
)

// startCrashReports logs the previous process's crash, and prepares for one of this process. The router runs
// without reports if the directory is unusable; the Reporter is nil then.
func startCrashReports(dir string, cfg *config.Config, log *zerolog.Logger) (*crash.Reporter, *measure.Crash) {
	failure := log.Warn
	if dir == "" {
		dir, failure = defaultCrashDir(), log.Info
	}
	if dir == "none" {
		return nil, nil
	}
	r, err := crash.Start(dir, stableName(cfg))
	if err != nil {
		failure().Err(err).Msg("a crash would leave no report; set --crash-dir to a private, writable directory, or to none")
		return nil, nil
	}
	if c := r.Last; r.Fresh && c != nil {
		log.Error().Time("at", c.Time).Str("cause", c.Cause).Str("report", c.File).Msg("the router has crashed; please report the bug with this file")
	}
	return r, r.Last
}

func defaultCrashDir() string {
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

// stableName identifies a router across restarts. Its ID alone would not do: that may be the host's name, or new at each start.
func stableName(cfg *config.Config) string {
	name := generatedID.ReplaceAllString(cfg.Router.ID, "")
	if len(cfg.Listeners) > 0 {
		name += " " + cfg.Listeners[0].Address()
	}
	return name
}
