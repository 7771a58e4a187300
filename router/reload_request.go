package router

import (
	"slices"

	"sluice/router/control/config"
	"sluice/router/control/management"
)

type reloader = func(fileAccess bool) (Reloaded, config.Problems, error)

// OnReloadRequest enables the management operation RELOAD, which "sluice reload" uses. f reads the configuration files,
// calls Reload, and returns its result with the files' warnings. Mistakes in the files are an error of type config.Problems.
//
// Without fileAccess, the client is told where the problems are, but not their texts, which may quote the files. f should
// then keep them out of the log and ReloadFailed too, since management shows both.
func (r *Router) OnReloadRequest(f func(fileAccess bool) (done Reloaded, warnings config.Problems, err error)) {
	r.reloader.Store(&f)
}

// ReloadFiles serves RELOAD.
func (m managed) ReloadFiles(fileAccess bool) *management.ReloadResult {
	f := m.reloader.Load()
	if f == nil || *f == nil {
		return nil
	}
	done, warnings, err := (*f)(fileAccess)
	return &management.ReloadResult{
		Applied: done.Applied, Failed: slices.Concat(done.Failed, done.Differs), Restart: done.Restart, Warnings: warnings, Err: err,
	}
}
