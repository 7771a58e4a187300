package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/render"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/schema"
	"sluice/router/control/tlsprofile"
)

// diffSections are what a running router tells of its configuration, by the
// names in files.
var diffSections = []string{"router", "sslProfile", "authServicePlugin", "oauthProvider", "listener", "connector", "address",
	"linkRoute", "autoLink", "exchange", "binding", "policy", "vhost", "log"}

// undiffed are attributes that a router does not tell, or tells only in other words
// than a file: a difference in them says nothing.
var undiffed = []string{"saslPassword", "password", "passwordFile", "ingressPhase", "egressPhase", "workerThreads", "openProperties"}

// checkDiff prints what a reload of the files would do to the router at url.
func checkDiff(c *cli.Context, cfg *config.Config) error {
	options, err := connection(c)
	if err != nil {
		return err
	}
	options.URL = c.String("diff")
	a := &agents{options: options, timeout: management.DefaultTimeout}
	defer a.close()
	text, managed, err := runningConfig(c.Context, a)
	if err != nil {
		return notAnswered(c.Context, err)
	}
	running, problems := config.LoadText("running.json", text, config.Options{ID: cfg.Router.ID, Elsewhere: true})
	if running == nil {
		return fmt.Errorf("the running router has a configuration that this version of sluice cannot read: %v", problems)
	}
	lines := append(planned(running, cfg, managed), unreadable(running, managed)...)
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

// runningConfig writes the configuration of the router down as a file in JSON, and
// returns what management has made (+), changed (~) and removed (-) of it.
func runningConfig(ctx context.Context, a *agents) (text string, managed []string, err error) {
	client, err := a.connect(ctx)
	if err != nil {
		return "", nil, err
	}
	var doc []any
	for _, section := range diffSections {
		entity := schema.ByFileName(section)
		q := management.Query{Type: entity.FullName()}
		for page, err := range q.Run(ctx, a.here(client)) {
			if err != nil && entity.Support == schema.Own && ctx.Err() == nil {
				break // an older router does not know the type
			}
			if err != nil {
				return "", nil, err
			}
			for _, row := range page.Rows {
				if at := page.Column("managed"); section == "router" && at >= 0 {
					list, _ := row[at].([]any)
					for _, e := range list {
						managed = append(managed, fmt.Sprint(e))
					}
				}
				if given := settings(entity, page.Attributes, row); given != nil {
					doc = append(doc, []any{section, given})
				}
			}
		}
	}
	b, err := json.Marshal(doc)
	return string(b), managed, err
}

// settings are the attributes of an entity that a file would give; nil if it says
// nothing.
func settings(e *schema.Entity, names []string, row []any) map[string]any {
	given := map[string]any{}
	for i, name := range names {
		at := e.Attribute(name)
		if at == nil || at.Name != name || !at.Settable() || at.Hidden || at.Deprecated || i >= len(row) || row[i] == nil || slices.Contains(undiffed, name) {
			continue
		}
		v := management.Plain(row[i])
		text := fmt.Sprint(v)
		generated := name == "name" && strings.HasPrefix(text, strings.TrimPrefix(e.FileName(), "router.config.")+"/")
		empty := text == "" || !at.HasDefault && (text == "0" && name != "phase" || text == "-1" || text == "false")
		if generated || empty || at.HasDefault && text == at.Default {
			continue
		}
		given[name] = v
	}
	if e.Name == "log" && len(given) <= 1 {
		return nil // a module about which nothing was said
	}
	return given
}

// A planLine is one thing that a reload would do.
type planLine struct {
	Sign string `json:"sign"` // + comes, - goes, ~ changes, x fails, ! needs a restart, = stays as management has it
	What string `json:"what"` // such as listener extra
	Text string `json:"text,omitempty"`
}

// planned says what leads from one configuration to another. What management has
// made or removed stays so.
func planned(running, cfg *config.Config, managed []string) (lines []planLine) {
	add := func(sign, what, text string) { lines = append(lines, planLine{sign, what, text}) }
	for _, change := range config.Changes(running, cfg) {
		change.Attributes = slices.DeleteFunc(change.Attributes, func(name string) bool { return slices.Contains(undiffed, name) })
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
		case len(change.Attributes) == 0:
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
