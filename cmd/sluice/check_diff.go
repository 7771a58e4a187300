package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/render"
	"sluice/router/control/auth"
	"sluice/router/control/config"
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
	running, managed, err := runningConfig(c.Context, a, cfg)
	if err != nil {
		return err
	}
	unknown := uncompared(running, cfg, c.App.ErrWriter)
	lines := slices.Concat(planned(running, cfg, managed), unreadable(running, managed), unknown)
	if lines == nil {
		lines = []planLine{}
	}
	if done, err := writeValue(c, diffReport{Problems: orNone(cfg.Warnings), Changes: lines}); done || err != nil {
		return err
	}
	printPlan(c.App.Writer, lines)
	return nil
}

// diffReport is what check --diff prints as an object.
type diffReport struct {
	Problems config.Problems `json:"problems"`
	Changes  []planLine      `json:"changes"`
}

// A planLine is one thing that a reload would do.
type planLine struct {
	Sign string `json:"sign"` // + comes, - goes, ~ changes, x fails, ! needs a restart, = stays as management has it, ? not compared
	What string `json:"what"` // such as listener extra
	Text string `json:"text,omitempty"`
}

// planned says what leads from one configuration to another. What management has
// made or removed stays so.
func planned(running, cfg *config.Config, managed []string) (lines []planLine) {
	add := func(sign, what, text string) { lines = append(lines, planLine{sign, what, text}) }
	for _, change := range config.Changes(running, cfg) {
		what := strings.TrimSpace(change.Section + " " + change.Name)
		switch rest, needsRestart := change.Restart(); {
		case change.Added && slices.Contains(managed, "- "+what):
			add("=", what, "removed by a management command; a reload creates it again only if its section in the file has changed since the last reload")
		case change.Added:
			add("+", what, "")
		case change.Attributes == nil && slices.Contains(managed, "+ "+what):
			add("=", what, "created by a management command; a reload keeps it, but a restart removes it")
		case change.Attributes == nil && change.Section == "address" && drift(managed, what) != nil:
			add("=", what, "replaced by a management command; a reload keeps the replacement, a restart goes back to the file")
		case change.Attributes == nil:
			add("-", what, "")
		case within(change.Attributes, drift(managed, what)):
			add("=", what, "a management command has changed "+strings.Join(change.Attributes, ", ")+"; a reload changes this back only if the section in the file has changed since the last reload")
		case change.Section == "router":
			live := slices.DeleteFunc(slices.Clone(change.Attributes), func(name string) bool { return slices.Contains(rest.Attributes, name) })
			if len(live) > 0 {
				add("~", what, "changes "+strings.Join(live, ", "))
			}
			if needsRestart {
				add("!", what, strings.Join(rest.Attributes, ", ")+" will change only after a restart")
			}
		case slices.Contains([]string{"address", "log", "policy", "vhost"}, change.Section):
			add("~", what, "changes "+strings.Join(change.Attributes, ", "))
		default:
			add("~", what, "changes "+strings.Join(change.Attributes, ", ")+"; the router stops the "+change.Section+" and starts it again")
		}
	}
	return lines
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

// drift returns the attributes of an entity of files that management has changed.
func drift(managed []string, what string) []string {
	for _, line := range managed {
		if attributes, is := strings.CutPrefix(line, "~ "+what+": "); is {
			return strings.Split(attributes, ", ")
		}
	}
	return nil
}

// within tells whether all of a list are in another.
func within(list, of []string) bool {
	return !slices.ContainsFunc(list, func(s string) bool { return !slices.Contains(of, s) })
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
