package runcmd

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/files"
	"sluice/router/control/logging"
	"sluice/router/control/policy"
)

// A reloader reads a running router's files again, for SIGHUP and for "sluice reload".
type reloader struct {
	names     []string
	overrides config.Overrides
	logs      *logging.Logs
	router    Process
	manager   serviceManager

	mu      sync.Mutex // guards current; held for a whole reload
	current *config.Config
}

// reload reads the files again, applies them, and logs the result. Unless fileAccess is set, the log omits text that may
// quote a file, because management clients can read the log. After an error, the old configuration stays in use, except for
// the items in done.Differs.
func (r *reloader) reload(fileAccess bool) (done router.Reloaded, warnings config.Problems, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.manager.reloading()
	defer func() { r.manager.reloaded(err == nil) }()
	log := r.logs.Logger(logging.Router)
	visible := config.Withhold
	if fileAccess {
		visible = func(err error) error { return err }
	}
	cfg, err := r.read()
	if err != nil {
		r.router.ReloadFailed(err)
		logUnread(&log, visible(err))
		return done, nil, err
	}
	shown, _ := errors.AsType[config.Problems](visible(cfg.Warnings))
	for _, p := range shown {
		warn(&log, p)
	}
	if done, err = r.router.Reload(cfg); err == nil {
		r.current = cfg
	}
	logged := done
	logged.Failed, logged.Differs = visibleTexts(done.Failed, visible), visibleTexts(done.Differs, visible)
	logReloaded(&log, logged, visible(err))
	return done, cfg.Warnings, err
}

func visibleTexts(failures []string, visible func(error) error) (texts []string) {
	for _, text := range failures {
		texts = append(texts, visible(errors.New(text)).Error())
	}
	return slices.Compact(texts)
}

func (r *reloader) read() (*config.Config, error) {
	for _, name := range r.names {
		// A pipe, such as one from a shell's process substitution, was read to its end at startup and cannot be read again.
		if err := files.Regular(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	cfg, problems := loadConfig(r.names, r.current.Router.ID, r.overrides)
	if len(problems) > 0 {
		return nil, problems
	}
	return cfg, nil
}

const notReloaded = "configuration not reloaded: the old one stays in use"

func logUnread(log *zerolog.Logger, err error) {
	problems, ok := errors.AsType[config.Problems](err)
	if !ok {
		log.Error().Err(err).Msg(notReloaded)
		return
	}
	for _, p := range problems {
		if p.Warning {
			warn(log, p)
		} else {
			log.Error().Msg(p.String())
		}
	}
	log.Error().Int("mistakes", problems.Mistakes()).Msg(notReloaded)
}

func logReloaded(log *zerolog.Logger, done router.Reloaded, err error) {
	if len(done.Differs) > 0 {
		log.Error().Err(err).Msg("configuration not reloaded: the old one is in use again, except for what the next lines name. Correct the cause, and reload again")
		for _, what := range done.Differs {
			log.Error().Msg(what)
		}
		return
	}
	if err != nil {
		log.Error().Err(err).Msg(notReloaded)
		return
	}
	for _, what := range done.Failed {
		log.Error().Msg("not reloaded: " + what)
	}
	for _, what := range done.Applied {
		if text, liftsGuard := strings.CutPrefix(what, policy.WarningPrefix); liftsGuard {
			log.Warn().Msg("reload: " + text)
		}
	}
	for _, what := range done.Restart {
		log.Warn().Msg("restart the router to apply the new " + what)
	}
	switch {
	case done.Applied != nil:
	case done.Failed != nil || done.Restart != nil:
		done.Applied = []string{"there was nothing else to change"}
	default:
		done.Applied = []string{"nothing has changed"}
	}
	logging.Notice(log).Msg("configuration reloaded: " + strings.Join(done.Applied, "; "))
}
