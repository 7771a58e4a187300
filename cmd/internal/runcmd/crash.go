package runcmd

import (
	"github.com/rs/zerolog"

	"sluice/cmd/internal/crash"
	"sluice/router/control/config"
	"sluice/router/control/measure"
)

// startCrashReports directs the crash output of this process to dir (crash.DefaultDir if empty), and logs a crash that no
// earlier start has found. It also returns the router's latest recorded crash, or nil. If the directory is "none" or
// unusable, the router runs without crash reports, and both results are nil.
func startCrashReports(dir string, cfg *config.Config, log *zerolog.Logger) (*crash.Reporter, *measure.Crash) {
	failure := log.Warn
	if dir == "" {
		dir = crash.DefaultDir()
		failure = log.Info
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
