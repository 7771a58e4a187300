package main

import (
	"context"

	"sluice/deploy"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

// process is what run does with a router.
type process interface {
	// Run blocks until ctx is done and the router has shut down in order.
	Run(ctx context.Context) error
	// Reload applies a new configuration. Some settings need a restart.
	Reload(*config.Config) (router.Reloaded, error)
	// ReloadFailed reports that a new configuration could not be read.
	ReloadFailed(error)
	// OnReloadRequest sets what the management operation RELOAD does.
	OnReloadRequest(func(fileAccess bool) (router.Reloaded, config.Problems, error))
	// Readiness says what it waits for before it serves, and nothing when it does.
	Readiness() string
}

// assemble makes a router. Tests of signals replace it.
var assemble = func(cfg *config.Config, logs *logging.Logs, lastCrash *measure.Crash) (process, error) {
	return router.New(router.Options{
		Config: cfg, Logs: logs, Version: versionText(), Alerts: deploy.Alert, Guide: deploy.Guide, LastCrash: lastCrash,
		OnMemoryLimit: func(bytes int64) { limitMemory(logs.Logger(logging.Router), bytes) },
	})
}
