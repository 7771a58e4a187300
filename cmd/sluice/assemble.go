package main

import (
	"sluice/cmd/internal/runcmd"
	"sluice/deploy"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/files"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

// assemble makes a router. Tests of signals replace it.
var assemble = func(cfg *config.Config, logs *logging.Logs, lastCrash *measure.Crash) (runcmd.Process, error) {
	return router.New(router.Options{
		Config: cfg, Logs: logs, Version: versionText(), LastCrash: lastCrash, StateDirectory: files.StateDirectory(),
		Alerts: deploy.Alert, Guide: deploy.Guide, SearchGuide: deploy.Search, GuideFiles: deploy.Files(),
		OnMemoryLimit: func(bytes int64) { limitMemory(logs.Logger(logging.Router), bytes, readHostMemory()) },
	})
}
