package configcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/entities"
	"sluice/router/control/tlsprofile"
)

// checkDiff prints what a reload of the files would do to the router at url.
func checkDiff(c *cli.Context, cfg *config.Config) error {
	options, err := command.Connection(c)
	if err != nil {
		return err
	}
	options.URL = c.String("diff")
	a := &command.Agents{Options: options, Timeout: c.Duration("timeout")}
	defer a.Close()
	running, managed, digests, err := runningConfig(c.Context, a, cfg)
	if err != nil {
		return err
	}
	if cfg.GeneratedID { // a reload keeps the ID
		cfg.Router.ID = running.Router.ID
	}
	unknown := uncompared(running, cfg, c.App.ErrWriter)
	effects, failure := entities.Preview(running, cfg, managed, digests)
	if failure == nil {
		closed, err := disconnects(c.Context, a, running, cfg, managed, digests)
		if err != nil {
			return err
		}
		pending, err := reattaches(c.Context, a, running, cfg, effects)
		if err != nil {
			return err
		}
		effects = slices.Concat(effects, pending, closed)
	}
	lines := []command.PlanLine{}
	for _, e := range effects {
		lines = append(lines, command.PlanLine(e))
	}
	lines = append(append(lines, unreadable(running, managed)...), unknown...)
	if failure != nil {
		lines, failure = []command.PlanLine{{Sign: "x", What: "reload", Text: "it would fail, and change nothing: " + failure.Error()}}, command.Quietly(command.ExitFailed)
	}
	if done, err := command.WriteValue(c, diffReport{Problems: command.OrNone(withAdvice(cfg, cfg.Warnings)), Changes: lines}); done || err != nil {
		return cmp.Or(err, failure)
	}
	command.PrintPlan(c.App.Writer, lines)
	return failure
}

// disconnects returns whom the reload would disconnect.
func disconnects(ctx context.Context, a *command.Agents, running, cfg *config.Config, managed []string, digests map[string]string) ([]entities.Effect, error) {
	client, err := a.Connect(ctx)
	if err != nil {
		return nil, command.NotAnswered(ctx, err)
	}
	reply, err := a.Here(client).Call(ctx, &management.Request{Operation: "GET-LOGINS"})
	if _, refused := errors.AsType[*management.StatusError](err); refused {
		if !slices.ContainsFunc(config.Changes(running, cfg), affectsLogins) {
			return nil, nil
		}
		return []entities.Effect{{Sign: "?", What: "connections", Text: "the router does not report its logins, so disconnects cannot be predicted"}}, nil
	}
	if err != nil {
		return nil, command.NotAnswered(ctx, err)
	}
	logins, _ := reply.Body.(string)
	return entities.PreviewDisconnects(running, cfg, managed, digests, []byte(logins))
}

func affectsLogins(c config.Change) bool {
	return slices.Contains([]string{"policy", "vhost", "listener", "sslProfile"}, c.Section)
}

// diffReport is what check --diff prints as an object.
type diffReport struct {
	Problems config.Problems    `json:"problems"`
	Changes  []command.PlanLine `json:"changes"`
}

// unreadable returns what a reload would fail to read of that which management has
// made. Files that cfg names have been read.
func unreadable(running *config.Config, managed []string) (lines []command.PlanLine) {
	add := func(what, attribute string, err error) {
		lines = append(lines, command.PlanLine{Sign: "x", What: what, Text: fmt.Sprintf("%s: %v; the router keeps the old content", attribute, err)})
	}
	for i := range running.SSLProfiles {
		p := &running.SSLProfiles[i]
		what := "sslProfile " + p.Name
		for _, problem := range tlsprofile.Check(p.Spec) {
			// The router does not tell the passwords of keys.
			if !problem.Warning && problem.Attribute != "password" && slices.Contains(managed, "+ "+what) {
				add(what, problem.Attribute, problem.Err)
			}
		}
	}
	for i := range running.Listeners {
		l := &running.Listeners[i]
		if what := "listener " + l.Key(); l.SASLUsersFile != "" && slices.Contains(managed, "+ "+what) {
			if _, err := auth.LoadUsers(l.SASLUsersFile); err != nil {
				add(what, "saslUsersFile", err)
			}
		}
	}
	return lines
}

// diffFlags are those that say how to reach the running router. Others of check are url and vhost.
func diffFlags() []cli.Flag {
	flags := append(command.ConnectFlags(), command.TimeoutFlag(management.DefaultTimeout, "with --diff: wait at most `TIME` for each response"))
	return slices.DeleteFunc(flags, func(f cli.Flag) bool { return slices.Contains([]string{"url", "vhost"}, f.Names()[0]) })
}
