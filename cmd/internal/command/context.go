package command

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

	"github.com/urfave/cli/v2"

	"sluice/router/control/files"
)

// maxContexts is the longest file of contexts that is read, in bytes.
const maxContexts = 1 << 20

// NoContext is the name that stands for none.
const NoContext = "none"

// Contexts are what the file of contexts has. A context is a set of options by their names.
type Contexts struct {
	Current  string                       `json:"current,omitempty"`
	Contexts map[string]map[string]string `json:"contexts"`

	unusable map[string]error // contexts with a wrong option, which can still be shown, replaced and removed
	warnings []*files.YAMLError
}

// contextsFile is where the contexts of the user are.
func contextsFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "sluice", "contexts.yaml"), err
}

// ReadContexts returns the contexts of the user. There may be none.
func ReadContexts() (*Contexts, error) {
	s := &Contexts{Contexts: map[string]map[string]string{}}
	path, err := contextsFile()
	if err != nil { // a service without a home has no contexts
		return s, nil
	}
	text, err := files.ReadText(path, maxContexts)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return nil, Usagef("the contexts cannot be used: %w", err)
	}
	if err := s.decode(text); err != nil {
		return nil, Usagef("the file %s is not valid YAML. Correct it, or delete the file and add the contexts again: %w", path, err)
	}
	s.warnings = files.YAMLWarnings(text)
	return s, nil
}

// Warn prints the warnings about the file.
func (s *Contexts) Warn(c *cli.Context) {
	path, _ := contextsFile()
	for _, w := range s.warnings {
		Notef(c, "warning: %s, %v", path, w)
	}
}

// ContextNames are the names of the contexts, as far as they can be read.
func ContextNames() []string {
	s, err := ReadContexts()
	if err != nil {
		return nil
	}
	return slices.Sorted(maps.Keys(s.Contexts))
}

// EditContexts calls change with the contexts of the user, and writes what comes of them.
func EditContexts(c *cli.Context, change func(*Contexts) error) error {
	path, err := contextsFile()
	if err != nil {
		return fmt.Errorf("contexts cannot be saved: %w", err)
	}
	if err := files.MkdirPrivate(filepath.Dir(path)); err != nil {
		return err
	}
	unlock, err := files.Lock(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer unlock()
	s, err := ReadContexts()
	if err != nil {
		return err
	}
	s.Warn(c)
	if err := change(s); err != nil {
		return err
	}
	data, err := YAMLOf(s)
	if err != nil {
		return err
	}
	return files.Replace(path, data, 0o600)
}

// Find returns the options of a context.
func (s *Contexts) Find(name string) (map[string]string, error) {
	if options, is := s.Contexts[name]; is {
		return options, nil
	}
	if len(s.Contexts) == 0 {
		return nil, Usagef("there is no context %q; \"sluice context add %s --url URL\" adds it", name, name)
	}
	return nil, Usagef("there is no context %q%s", name, Suggest(name, slices.Sorted(maps.Keys(s.Contexts))))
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
	if name == NoContext || (name == "" && (elsewhere || FlagNamed(c.Command, "--url") == nil || Given(c, "url"))) {
		return s, nil
	}
	all, err := ReadContexts()
	switch {
	case name == "" && errors.Is(err, fs.ErrPermission): // those of somebody else, as with sudo -u
		return s, nil
	case err != nil:
		return s, err
	}
	if name = cmp.Or(name, all.Current); name != "" {
		all.Warn(c)
		if err := all.unusable[name]; err != nil {
			path, _ := contextsFile()
			return s, Usagef("context %q cannot be used: %s, %w", name, path, err)
		}
		s.stored, err = all.Find(name)
	}
	return s, err
}

func (s chosen) text(name string) string {
	if v, is := s.stored[name]; is && !Given(s.Context, name) {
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

func (s chosen) yes(name string) bool {
	if v, is := s.stored[name]; is && !s.IsSet(name) {
		return v == "true"
	}
	return s.Bool(name)
}

// ContextFlags are the options that a context may have.
func ContextFlags() []cli.Flag {
	return slices.DeleteFunc(ConnectFlags(), func(f cli.Flag) bool {
		_, isText := f.(*cli.StringFlag)
		_, isBool := f.(*cli.BoolFlag)
		return (!isText && !isBool) || f.Names()[0] == "context"
	})
}

// Concealed returns the value of an option as it is shown.
func Concealed(option, value string) string {
	switch {
	case option == "url":
		// A password with "/", "?" or "#" behind an "@" ends in the path, the query or the fragment.
		if u, err := url.Parse(value); err == nil && u.User != nil && !strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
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

// ContextUser returns the user of the context that a command uses, whatever --user says.
func ContextUser(c *cli.Context) (string, error) {
	s, err := newChosen(c, false)
	return s.stored["user"], err
}
