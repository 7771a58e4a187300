package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/render"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/entities"
	"sluice/router/control/tlsprofile"
)

// checkDiff prints what a reload of the files would do to the router at url.
func checkDiff(c *cli.Context, cfg *config.Config) error {
	options, err := connection(c)
	if err != nil {
		return err
	}
	options.URL = c.String("diff")
	a := &agents{options: options, timeout: management.DefaultTimeout}
	defer a.close()
	running, managed, digests, err := runningConfig(c.Context, a, cfg)
	if err != nil {
		return err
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
	lines := []planLine{}
	for _, e := range effects {
		lines = append(lines, planLine(e))
	}
	if lines = append(append(lines, unreadable(running, managed)...), unknown...); failure != nil {
		lines, failure = []planLine{{"x", "reload", "it would fail, and change nothing: " + failure.Error()}}, quietly(exitFailed)
	}
	if done, err := writeValue(c, diffReport{Problems: orNone(cfg.Warnings), Changes: lines}); done || err != nil {
		return cmp.Or(err, failure)
	}
	printPlan(c.App.Writer, lines)
	return failure
}

// disconnects returns whom the reload would disconnect.
func disconnects(ctx context.Context, a *agents, running, cfg *config.Config, managed []string, digests map[string]string) ([]entities.Effect, error) {
	client, err := a.connect(ctx)
	if err != nil {
		return nil, notAnswered(ctx, err)
	}
	reply, err := a.here(client).Call(ctx, &management.Request{Operation: "GET-LOGINS"})
	if _, refused := errors.AsType[*management.StatusError](err); refused {
		if !slices.ContainsFunc(config.Changes(running, cfg), affectsLogins) {
			return nil, nil
		}
		return []entities.Effect{{Sign: "?", What: "connections", Text: "the router does not report its logins, so disconnects cannot be predicted"}}, nil
	}
	if err != nil {
		return nil, notAnswered(ctx, err)
	}
	logins, _ := reply.Body.(string)
	return entities.PreviewDisconnects(running, cfg, managed, digests, []byte(logins))
}

func affectsLogins(c config.Change) bool {
	return slices.Contains([]string{"policy", "vhost", "listener"}, c.Section)
}

// diffReport is what check --diff prints as an object.
type diffReport struct {
	Problems config.Problems `json:"problems"`
	Changes  []planLine      `json:"changes"`
}

// A planLine is one thing that a reload would do.
type planLine struct {
	Sign string `json:"sign"` // + comes, - goes, ~ changes, x fails, ! needs a restart or reattach, = stays as management has it, ? not compared
	What string `json:"what"` // such as listener extra
	Text string `json:"text,omitempty"`
}

// unreadable returns what a reload would fail to read of that which management has
// made. Files that cfg names have been read.
func unreadable(running *config.Config, managed []string) (lines []planLine) {
	add := func(what, attribute string, err error) {
		lines = append(lines, planLine{"x", what, fmt.Sprintf("%s: %v; the router keeps the old content", attribute, err)})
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

// printPlan prints it.
func printPlan(w io.Writer, lines []planLine) {
	if len(lines) == 0 {
		fmt.Fprintln(w, "nothing would change")
	}
	for _, l := range lines {
		text := l.What
		if l.Text != "" {
			text += ": " + l.Text
		}
		fmt.Fprintln(w, l.Sign, render.Line(text))
	}
}

// diffFlags are those that say how to reach the running router. Others of check are url and vhost.
func diffFlags() []cli.Flag {
	return slices.DeleteFunc(connectFlags(), func(f cli.Flag) bool { return slices.Contains([]string{"url", "vhost"}, f.Names()[0]) })
}
