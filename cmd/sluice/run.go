package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	"github.com/urfave/cli/v2"

	"sluice/router/control/config"
	"sluice/router/control/files"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

func runCommand() *cli.Command {
	return &cli.Command{
		Name:         "run",
		Usage:        "run a router",
		OnUsageError: usageError,
		Description: "Without --config, listens on loopback only: AMQP on 127.0.0.1:5672 and HTTP (health,\n" +
			"metrics, console) on 127.0.0.1:8672.\n\n" +
			"An invalid configuration prevents startup, and every error is reported. Once all listeners\n" +
			"are open, the router logs \"router ready\" and /readyz returns 200. With connectors to other\n" +
			"routers, /readyz first waits up to ten seconds for the mesh.\n\n" +
			"SIGTERM and SIGINT shut down gracefully; a second signal exits immediately. SIGHUP reloads\n" +
			"the configuration. Changed certificates are picked up automatically.\n\n" +
			"Examples:\n" +
			"   sluice run\n" +
			"   sluice run --listen 0.0.0.0:5672 --id gateway\n" +
			"   sluice run -c /etc/qpid-dispatch/qdrouterd.conf\n" +
			"   sluice run -c base.conf -c site.yaml --log-level debug+ --log-format json",
		Flags: append([]cli.Flag{
			repeatedFlag("config", "read the configuration from `FILE` (.conf, .yaml or .json; repeatable)", "c"),
			&cli.StringFlag{Name: "log-format", Value: "console", Usage: "write logs in `FORMAT`: console or json"},
			&cli.StringFlag{Name: "crash-dir", EnvVars: []string{"SLUICE_CRASH_DIR"}, Usage: "keep crash reports in `DIR`, or none (default: the state directory of the service or user)"},
			&cli.StringFlag{Name: "pprof", Usage: "serve Go profiles on `HOST:PORT`; HOST must be 127.0.0.1 or localhost"},
		}, overrideFlags()...),
		Action: run,
	}
}

func run(c *cli.Context) error {
	// The reader of the log may go away: its lines are lost then, and the router
	// stays. The default of other commands, which is to end, is right for them.
	signal.Ignore(syscall.SIGPIPE)
	if c.NArg() > 0 {
		return usagef("run takes no arguments; use \"sluice run -c %s\" to read a configuration", measure.Argument(c.Args().First()))
	}
	format, err := logFormat(c.String("log-format"))
	if err != nil {
		return err
	}
	names, overrides := splitLists(c.StringSlice("config"), fileExists), overridesOf(c)
	cfg, problems := loadConfig(names, "", overrides)
	if len(problems) > 0 {
		for _, p := range problems {
			fmt.Fprintln(c.App.ErrWriter, p)
		}
		return &statusError{exitFailed, fmt.Errorf("the configuration has %s, so the router was not started", plural(problems.Mistakes(), "mistake"))}
	}
	logs := logging.New(logging.Options{
		Format: format, UTC: cfg.Router.TimestampsInUTC, TimeFormat: cfg.Router.TimestampFormat, Color: isTerminal(c.App.ErrWriter),
		Stderr: c.App.ErrWriter, Stdout: c.App.Writer, Levels: cfg.LogLevels,
	})
	defer logs.Close()
	if err := logs.Apply(cfg.LogSettings()); err != nil {
		return err
	}
	log := logs.Logger(logging.Router)
	warnAbout(&log, cfg)
	reporter, lastCrash := startCrashReports(c.String("crash-dir"), cfg, &log)
	err = serve(c, cfg, logs, lastCrash, func(current *config.Config, router process) *config.Config {
		return reload(names, current, overrides, router, logs)
	})
	reporter.Stop()
	return err
}

// serve runs the router until a signal ends it.
func serve(c *cli.Context, cfg *config.Config, logs *logging.Logs, lastCrash *measure.Crash, reload func(*config.Config, process) *config.Config) error {
	log := logs.Logger(logging.Router)
	ctx, stop := context.WithCancel(c.Context)
	defer stop()
	if addr := c.String("pprof"); addr != "" {
		if err := serveProfiles(ctx, addr, &log); err != nil {
			return err
		}
	}
	router, err := assemble(cfg, logs, lastCrash)
	if err != nil {
		return err
	}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(signals)
	done := make(chan error, 1)
	go func() { done <- router.Run(ctx) }()
	manager := newServiceManager()
	go manager.started(ctx, router.Readiness)
	var stopping time.Time // zero while the router runs
	current := cfg
	for {
		select {
		case err := <-done:
			return err
		case s := <-signals:
			switch {
			case s == syscall.SIGHUP:
				manager.reloading()
				now := reload(current, router)
				manager.reloaded(now != current)
				current = now
			case time.Since(stopping) < again:
			case !stopping.IsZero():
				log.Warn().Stringer("signal", s).Msg("second signal: exiting immediately")
				return quietly(128 + int(s.(syscall.Signal)))
			default:
				logging.Notice(&log).Stringer("signal", s).Stringer("deadline", cfg.Router.ShutdownDelay+cfg.Router.ShutdownTimeout).Msg("shutting down")
				stopping = time.Now()
				stop()
				manager.stopping(cfg.Router.ShutdownDelay + cfg.Router.ShutdownTimeout)
			}
		}
	}
}

// again is for how long after a signal another one is taken for the same: timeout(1), for one, sends two.
const again = 100 * time.Millisecond

// reload loads the configuration again, and returns what is in force then. With
// a mistake in it everything stays as it is.
func reload(names []string, old *config.Config, overrides config.Overrides, router process, logs *logging.Logs) *config.Config {
	log := logs.Logger(logging.Router)
	for _, name := range names {
		// A pipe that a shell has made has been read already: nothing would come.
		if err := files.Regular(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			router.ReloadFailed(err)
			log.Error().Err(err).Msg("configuration not reloaded: the old one stays in use")
			return old
		}
	}
	cfg, problems := loadConfig(names, old.Router.ID, overrides)
	if len(problems) > 0 {
		router.ReloadFailed(problems.Err())
		for _, p := range problems {
			if p.Warning {
				warn(&log, p)
			} else {
				log.Error().Msg(p.String())
			}
		}
		log.Error().Int("mistakes", problems.Mistakes()).Msg("configuration not reloaded: the old one stays in use")
		return old
	}
	warnAbout(&log, cfg)
	done, err := router.Reload(cfg)
	if len(done.Differs) > 0 {
		log.Error().Err(err).Msg("configuration not reloaded: the old one is in use again, except for what the next lines name. Correct the cause, and reload again")
		for _, what := range done.Differs {
			log.Error().Msg(what)
		}
		return old
	}
	if err != nil {
		log.Error().Err(err).Msg("configuration not reloaded: the old one stays in use")
		return old
	}
	for _, what := range done.Failed {
		log.Error().Msg("not reloaded: " + what)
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
	logging.Notice(&log).Msg("configuration reloaded: " + strings.Join(done.Applied, "; "))
	return cfg
}

func warnAbout(log *zerolog.Logger, cfg *config.Config) {
	for _, p := range cfg.Warnings {
		warn(log, p)
	}
}

func warn(log *zerolog.Logger, p config.Problem) {
	log.Warn().Msg(strings.TrimPrefix(strings.Replace(p.String(), ": warning: ", ": ", 1), "warning: "))
}

func logFormat(name string) (logging.Format, error) {
	switch name {
	case "console":
		return logging.Console, nil
	case "json":
		return logging.JSON, nil
	}
	return 0, usagef("--log-format %q is not valid; use console or json", name)
}

// isTerminal reports whether w is a terminal that shows colours.
func isTerminal(w io.Writer) bool {
	return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && onTerminal(w)
}

func onTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
