package runcmd

import (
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
		dir, failure = crash.DefaultDir(), log.Info
	}
	if dir == "none" {
		return nil, nil
	}
	r, err := crash.Start(dir, crash.StableName(cfg))
	if err != nil {
		failure().Err(err).Msg("a crash would leave no report; set --crash-dir to a private, writable directory, or to none")
		return nil, nil
	}
	if c := r.Last; r.Fresh && c != nil {
		log.Error().Time("at", c.Time).Str("cause", c.Cause).Str("report", c.File).Msg("the router has crashed; please report the bug with this file")
	}
	return r, r.Last
}
