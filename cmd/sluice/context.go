package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/render"
	"sluice/router/control/files"
)

// maxContexts is the longest file of contexts that is read, in bytes.
const maxContexts = 1 << 20

// noContext is the name that stands for none.
const noContext = "none"

// contexts are what the file of contexts has. A context is a set of options by their names.
type contexts struct {
	Current  string                       `json:"current,omitempty"`
	Contexts map[string]map[string]string `json:"contexts"`

	unusable map[string]error // contexts with a wrong option, which can still be shown, replaced and removed
}

// contextsFile is where the contexts of the user are.
func contextsFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "sluice", "contexts.yaml"), err
}

// readContexts returns the contexts of the user. There may be none.
func readContexts() (*contexts, error) {
	s := &contexts{Contexts: map[string]map[string]string{}}
	path, err := contextsFile()
	if err != nil { // a service without a home has no contexts
		return s, nil
	}
	text, err := files.ReadText(path, maxContexts)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return nil, usagef("the contexts cannot be used: %w", err)
	}
	if err := s.decode(text); err != nil {
		return nil, usagef("the file %s is not valid YAML. Correct it, or delete the file and add the contexts again: %w", path, err)
	}
	return s, nil
}

// contextNames are the names of the contexts, as far as they can be read.
func contextNames() []string {
	s, err := readContexts()
	if err != nil {
		return nil
	}
	return slices.Sorted(maps.Keys(s.Contexts))
}

// editContexts calls change with the contexts of the user, and writes what comes of them.
func editContexts(change func(*contexts) error) error {
	path, err := contextsFile()
	if err != nil {
		return fmt.Errorf("contexts cannot be saved: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	unlock, err := files.Lock(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer unlock()
	s, err := readContexts()
	if err != nil {
		return err
	}
	if err := change(s); err != nil {
		return err
	}
	data, err := yamlOf(s)
	if err != nil {
		return err
	}
	return files.Replace(path, data, 0o600)
}

// find returns the options of a context.
func (s *contexts) find(name string) (map[string]string, error) {
	if options, is := s.Contexts[name]; is {
		return options, nil
	}
	if len(s.Contexts) == 0 {
		return nil, usagef("there is no context %q; \"sluice context add %s --url URL\" adds it", name, name)
	}
	return nil, usagef("there is no context %q%s", name, known(name, slices.Sorted(maps.Keys(s.Contexts))))
}

// chosen are the options of a command that connects: those of the command line, and then
// those of a context.
type chosen struct {
	*cli.Context
	stored map[string]string
}

// newChosen chooses the context. The one in use is only for commands that do not say where to
// connect, so that no password goes to another server.
func newChosen(c *cli.Context, elsewhere bool) (chosen, error) {
	s := chosen{Context: c}
	name := c.String("context")
	if name == noContext || name == "" && (elsewhere || !has(c.Command, "--url") || given(c, "url")) {
		return s, nil
	}
	all, err := readContexts()
	switch {
	case name == "" && errors.Is(err, fs.ErrPermission): // those of somebody else, as with sudo -u
		return s, nil
	case err != nil:
		return s, err
	}
	if name = cmp.Or(name, all.Current); name != "" {
		if err := all.unusable[name]; err != nil {
			path, _ := contextsFile()
			return s, usagef("context %q cannot be used: %s, %w", name, path, err)
		}
		s.stored, err = all.find(name)
	}
	return s, err
}

func (s chosen) text(name string) string {
	if v, is := s.stored[name]; is && !given(s.Context, name) {
		return v
	}
	return s.String(name)
}

// redirected reports whether SLUICE_URL, which is easy to forget, replaces the context's server.
func (s chosen) redirected() bool {
	own, used := s.stored["url"], s.text("url")
	return own != "" && used != own && urlFromEnvironment(s.Context)
}

// urlFromEnvironment reports whether --url has the value of SLUICE_URL.
func urlFromEnvironment(c *cli.Context) bool { return c.String("url") == os.Getenv("SLUICE_URL") }

// given tells whether an option that takes text has any. A variable that is empty gives none.
func given(c *cli.Context, name string) bool { return c.IsSet(name) && c.String(name) != "" }

func (s chosen) yes(name string) bool {
	if v, is := s.stored[name]; is && !s.IsSet(name) {
		return v == "true"
	}
	return s.Bool(name)
}

func contextCommand() *cli.Command {
	return &cli.Command{
		Name:         "context",
		Usage:        "manage named sets of connection options",
		ArgsUsage:    "[list | add NAME | use NAME | show NAME | remove NAME]",
		OnUsageError: usageError,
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
			outputFlag("text", "json", "yaml"),
		}, contextFlags()...),
		Action: contextAction,
	}
}

// contextFlags are the options that a context may have.
func contextFlags() []cli.Flag {
	return slices.DeleteFunc(connectFlags(), func(f cli.Flag) bool {
		_, isText := f.(*cli.StringFlag)
		_, isBool := f.(*cli.BoolFlag)
		return !isText && !isBool || f.Names()[0] == "context"
	})
}

var contextVerbs = []string{"list", "add", "use", "show", "remove"}

func contextAction(c *cli.Context) error {
	verb, name := cmp.Or(c.Args().First(), "list"), c.Args().Get(1)
	switch {
	case !slices.Contains(contextVerbs, verb):
		return usagef("context has no subcommand %q%s", verb, known(verb, contextVerbs))
	case verb == "list" && c.NArg() > 1, c.NArg() > 2:
		return usagef("context %s takes %s, but not %q; give connection options such as --url URL", verb, map[bool]string{true: "no arguments", false: "only a NAME"}[verb == "list"], c.Args().Get(c.NArg()-1))
	case verb != "list" && name == "":
		return usagef("context %s needs a NAME", verb)
	}
	switch verb {
	case "add":
		return addContext(c, name)
	case "use":
		return editContexts(func(s *contexts) error {
			if name == noContext {
				s.Current = ""
				return nil
			}
			_, err := s.find(name)
			s.Current = name
			return err
		})
	case "remove":
		return editContexts(func(s *contexts) error {
			_, err := s.find(name)
			delete(s.Contexts, name)
			if s.Current == name {
				s.Current = ""
			}
			return err
		})
	}
	s, err := readContexts()
	if err != nil {
		return err
	}
	if verb == "show" {
		options, err := s.find(name)
		if err != nil {
			return err
		}
		return showContext(c, options)
	}
	return listContexts(c, s)
}

func addContext(c *cli.Context, name string) error {
	if name == noContext || strings.HasPrefix(name, "-") {
		return usagef("a context cannot have the name %q; use another one", name)
	}
	options := map[string]string{}
	for _, f := range contextFlags() {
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
		return usagef("context add needs --url URL")
	}
	if err := client.CheckURL(options["url"]); err != nil {
		return err
	}
	err := editContexts(func(s *contexts) error {
		s.Contexts[name] = options
		return nil
	})
	if err == nil {
		fmt.Fprintf(c.App.ErrWriter, "context %s is saved; use \"sluice context use %[1]s\" to make all commands connect there\n", name)
	}
	return err
}

// keepable returns the value of an option as it is written to the file. Names of files must hold
// in any folder, and passwords are not written in clear text unless clear is set.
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
			return "", usagef("--%s would be saved in clear text; use env:NAME or file:PATH, or add --clear-text", option)
		}
	case "url":
		if u, err := url.Parse(value); err == nil && !clear {
			if _, has := u.User.Password(); has {
				return "", usagef("the password in --url would be saved in clear text; use --user NAME --password env:NAME, or add --clear-text")
			}
		}
	}
	return value, nil
}

// lasting returns the name of a file as it holds in any folder.
func lasting(option, path string) (string, error) {
	if err := files.Regular(path); err != nil {
		return "", usagef("--%s: %w", option, err)
	}
	return filepath.Abs(path)
}

// concealed returns the value of an option as it is shown.
func concealed(option, value string) string {
	switch {
	case option == "url":
		if u, err := url.Parse(value); err == nil && u.User != nil {
			return u.Redacted()
		}
		if at := strings.LastIndexByte(value, '@'); at >= 0 { // a password may be what makes the URL invalid
			return "xxxxx" + value[at:]
		}
	case strings.HasSuffix(option, "password") && !strings.HasPrefix(value, "env:") && !strings.HasPrefix(value, "file:"):
		return "xxxxx"
	}
	return value
}

func showContext(c *cli.Context, options map[string]string) error {
	shown := map[string]string{}
	for option, value := range options {
		shown[option] = concealed(option, value)
	}
	if done, err := writeValue(c, shown); done {
		return err
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	for _, option := range slices.Sorted(maps.Keys(shown)) {
		fmt.Fprintf(w, "%s\t%s\n", render.Line(option), render.Line(shown[option]))
	}
	return w.Flush()
}

func listContexts(c *cli.Context, s *contexts) error {
	type entry struct {
		Name    string `json:"name"`
		Current bool   `json:"current"`
		URL     string `json:"url"`
		User    string `json:"user,omitempty"`
	}
	list := []entry{}
	for _, name := range slices.Sorted(maps.Keys(s.Contexts)) {
		options := s.Contexts[name]
		list = append(list, entry{name, name == s.Current, concealed("url", options["url"]), options["user"]})
	}
	if done, err := writeValue(c, list); done {
		return err
	}
	if len(list) == 0 {
		fmt.Fprintln(c.App.ErrWriter, "there are no contexts yet; use \"sluice context add NAME --url URL\" to add one")
		return nil
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	for _, e := range list {
		mark := ""
		if e.Current {
			mark = "in use"
		}
		fmt.Fprintln(w, strings.TrimRight(strings.Join([]string{render.Line(e.Name), render.Line(e.URL), render.Line(e.User), mark}, "\t"), "\t"))
	}
	return w.Flush()
}
