package configcmd

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
	"sluice/router/control/files"
)

// Context returns the command "sluice context".
func Context() *cli.Command {
	return &cli.Command{
		Name:      "context",
		Usage:     "manage named sets of connection options",
		ArgsUsage: "[list | add NAME | use NAME | show NAME | remove NAME]",
		Description: "\"add\" saves connection options under NAME. \"use\" makes them the default, which --url,\n" +
			"--context and SLUICE_URL override; \"use none\" clears it. Give passwords as env:NAME or\n" +
			"file:PATH to keep them out of the contexts file.\n\n" +
			"Examples:\n" +
			"   sluice context add prod --url amqps://router.example.com --user alice --password file:alice.txt\n" +
			"   sluice context add lab --url amqp://10.0.0.7\n" +
			"   sluice context use prod\n" +
			"   sluice stat connections\n" +
			"   sluice stat connections --context lab",
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "clear-text", Usage: "with add: save a password in clear text"},
			command.OutputFlag("text", "json", "yaml"),
			command.JSONFlag(),
		}, command.ContextFlags()...),
		Action: contextAction,
	}
}

// ContextVerbs are the subcommands of "sluice context".
var ContextVerbs = []string{"list", "add", "use", "show", "remove"}

func contextAction(c *cli.Context) error {
	verb := cmp.Or(c.Args().First(), "list")
	name := c.Args().Get(1)
	switch {
	case !slices.Contains(ContextVerbs, verb):
		return command.Usagef("context has no subcommand %q%s", verb, command.Suggest(verb, ContextVerbs))
	case verb == "list" && c.NArg() > 1, c.NArg() > 2:
		return command.Usagef("context %s takes %s, but not %q; give connection options such as --url URL", verb, map[bool]string{true: "no arguments", false: "only a NAME"}[verb == "list"], c.Args().Get(c.NArg()-1))
	case verb != "list" && name == "":
		return command.Usagef("context %s needs a NAME", verb)
	}
	switch verb {
	case "add":
		return addContext(c, name)
	case "use":
		return command.EditContexts(c, func(s *command.Contexts) error {
			if name == command.NoContext {
				s.Current = ""
				return nil
			}
			_, err := s.Find(name)
			s.Current = name
			return err
		})
	case "remove":
		return command.EditContexts(c, func(s *command.Contexts) error {
			_, err := s.Find(name)
			delete(s.Contexts, name)
			if s.Current == name {
				s.Current = ""
			}
			return err
		})
	}
	s, err := command.ReadContexts()
	if err != nil {
		return err
	}
	s.Warn(c)
	if verb == "show" {
		options, err := s.Find(name)
		if err != nil {
			return err
		}
		return showContext(c, options)
	}
	return listContexts(c, s)
}

func addContext(c *cli.Context, name string) error {
	if name == command.NoContext || strings.HasPrefix(name, "-") {
		return command.Usagef("a context cannot have the name %q; use another one", name)
	}
	options := map[string]string{}
	for _, f := range command.ContextFlags() {
		option := f.Names()[0]
		if !c.IsSet(option) {
			continue
		}
		value := fmt.Sprint(c.Value(option))
		kept, err := keepable(option, value, c.Bool("clear-text"))
		if err != nil {
			return err
		}
		options[option] = kept
	}
	if options["url"] == "" {
		return command.Usagef("context add needs --url URL")
	}
	if err := client.CheckURL(options["url"]); err != nil {
		return err
	}
	err := command.EditContexts(c, func(s *command.Contexts) error {
		s.Contexts[name] = options
		return nil
	})
	if err == nil {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "context %s is saved; use \"sluice context use %[1]s\" to make all commands connect there\n", name)
	}
	return err
}

// keepable returns the value of an option in the form that is saved in the contexts file. File names become absolute, so
// that they work in any directory. A password in clear text is an error unless clear is set.
func keepable(option, value string, clear bool) (string, error) {
	switch option {
	case "cacert", "cert", "key", "token-file":
		return lasting(option, value)
	case "password", "key-password":
		if path, is := strings.CutPrefix(value, "file:"); is {
			path, err := lasting(option, strings.TrimSpace(path))
			return "file:" + path, err
		}
		if !strings.HasPrefix(value, "env:") && !clear {
			return "", command.Usagef("--%s would be saved in clear text; use env:NAME or file:PATH, or add --clear-text", option)
		}
	case "url":
		if u, err := url.Parse(value); err == nil && !clear {
			if _, has := u.User.Password(); has {
				return "", command.Usagef("the password in --url would be saved in clear text; use --user NAME --password env:NAME, or add --clear-text")
			}
		}
	}
	return value, nil
}

// lasting returns the absolute path of a file, or a usage error if path does not name a regular file.
func lasting(option, path string) (string, error) {
	if err := files.Regular(path); err != nil {
		return "", command.Usagef("--%s: %w", option, err)
	}
	return filepath.Abs(path)
}

func showContext(c *cli.Context, options map[string]string) error {
	shown := map[string]string{}
	for option, value := range options {
		shown[option] = command.Concealed(option, value)
	}
	if done, err := command.WriteValue(c, shown); done {
		return err
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	for _, option := range slices.Sorted(maps.Keys(shown)) {
		_, _ = fmt.Fprintf(w, "%s\t%s\n", render.Line(option), render.Line(shown[option]))
	}
	return w.Flush()
}

func listContexts(c *cli.Context, s *command.Contexts) error {
	type entry struct {
		Name    string `json:"name"`
		Current bool   `json:"current"`
		URL     string `json:"url"`
		User    string `json:"user,omitempty"`
	}
	list := []entry{}
	for _, name := range slices.Sorted(maps.Keys(s.Contexts)) {
		options := s.Contexts[name]
		list = append(list, entry{name, name == s.Current, command.Concealed("url", options["url"]), options["user"]})
	}
	if done, err := command.WriteValue(c, list); done {
		return err
	}
	if len(list) == 0 {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "there are no contexts yet; use \"sluice context add NAME --url URL\" to add one")
		return nil
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	for _, e := range list {
		mark := ""
		if e.Current {
			mark = "in use"
		}
		_, _ = fmt.Fprintln(w, strings.TrimRight(strings.Join([]string{render.Line(e.Name), render.Line(e.URL), render.Line(e.User), mark}, "\t"), "\t"))
	}
	return w.Flush()
}
