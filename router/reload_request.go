package router

import (
	"slices"
	"sync/atomic"

	"sluice/router/control/config"
	"sluice/router/control/management"
)

type reloader struct {
	reload      func(fileAccess bool) (Reloaded, config.Problems, error)
	withholding atomic.Int32 // requests without file access in progress
}

// OnReloadRequest enables the management operation RELOAD, which "sluice reload" uses. f reads the configuration files,
// calls Reload, and returns its result with the files' warnings. Mistakes in the files are an error of type config.Problems.
//
// If fileAccess is false, the client gets the positions of the problems, but not the text of a failure, which may quote a
// file. f still returns the full texts, but should log only the result of config.Withhold, since management shows the log.
func (r *Router) OnReloadRequest(f func(fileAccess bool) (done Reloaded, warnings config.Problems, err error)) {
	r.reloader.Store(&reloader{reload: f})
}

// ReloadFiles serves RELOAD.
func (m managed) ReloadFiles(fileAccess bool) *management.ReloadResult {
	f := m.reloader.Load()
	if f == nil || f.reload == nil {
		return nil
	}
	if !fileAccess {
		f.withholding.Add(1)
		defer f.withholding.Add(-1)
	}
	done, warnings, err := f.reload(fileAccess)
	return &management.ReloadResult{
		Applied: done.Applied, Failed: slices.Concat(done.Failed, done.Differs), Restart: done.Restart, Warnings: warnings, Err: err,
	}
}
