package command

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/urfave/cli/v2"

	"sluice/tests/harness/home"
)

// parse returns the context of a command that has the options for connections and output formats.
func parse(t *testing.T, line string) (parsed *cli.Context) {
	t.Helper()
	cmd := &cli.Command{Name: "test", Flags: append(ConnectFlags(), ObjectFlags()...), Action: func(c *cli.Context) error {
		parsed = c
		return nil
	}}
	app := &cli.App{Commands: []*cli.Command{cmd}, Writer: io.Discard, ErrWriter: io.Discard}
	if err := app.Run(strings.Fields("sluice test " + line)); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return parsed
}

func TestOnlyLiteralPasswordsAreHidden(t *testing.T) {
	for _, c := range []struct{ option, value, repeated, shown string }{
		{"user", "sesame", " --user sesame", "sesame"},
		{"password", "sesame", "", "xxxxx"},
		{"key-password", "sesame", "", "xxxxx"},
		{"password", "env:P", " --password env:P", "env:P"},
		{"password", "file:p", " --password file:p", "file:p"},
	} {
		repeated, shown := ConnectWords(parse(t, "--"+c.option+" "+c.value)), Concealed(c.option, c.value)
		if repeated != c.repeated || shown != c.shown {
			t.Errorf("%+v: repeated as %q, and shown as %q", c, repeated, shown)
		}
	}
}

func TestMaxFrameSizeRange(t *testing.T) {
	for size, want := range map[string]string{
		"511":        "--max-frame-size must be from 512 to 1073741824, but is 511",
		"512":        "<nil>",
		"1073741824": "<nil>",
		"1073741825": "--max-frame-size must be from 512 to 1073741824, but is 1073741825",
	} {
		if _, err := Connection(parse(t, "--max-frame-size "+size)); fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", size, err, want)
		}
	}
}

func TestOptionsOverrideTheContext(t *testing.T) {
	home.New(t)
	err := EditContexts(parse(t, ""), func(s *Contexts) error {
		s.Current, s.Contexts["prod"] = "prod", map[string]string{"user": "alice", "insecure": "true"}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line, user string
		insecure   bool
	}{
		{"", "alice", true},
		{"--insecure=false", "alice", false},
		{"--context none", "", false},
		{"--url amqp://h", "", false},
		{"--url amqp://h --context prod", "alice", true},
	} {
		if o, err := Connection(parse(t, c.line)); err != nil || o.User != c.user || o.Insecure != c.insecure {
			t.Errorf("%+v: got the user %q, insecure %v, %v", c, o.User, o.Insecure, err)
		}
	}
}

func TestEmptyPartsOfTheContextsFile(t *testing.T) {
	for _, text := range []string{"", "# a comment\n", "contexts:\n", "contexts:\n  a:\n", "contexts:\n  a:\n    insecure:\n"} {
		var s Contexts
		if err := s.decode(text); err != nil || len(s.unusable) > 0 {
			t.Errorf("%q: %v, unusable: %v", text, err, s.unusable)
		}
	}
}

func TestStructuredFormats(t *testing.T) {
	for line, want := range map[string]bool{"": false, "-o text": false, "-o json": true, "--json": true, "-o yaml": true} {
		if got := Structured(parse(t, line)); got != want {
			t.Errorf("%q: got %v", line, got)
		}
	}
}

func TestListItemsAreTrimmed(t *testing.T) {
	for _, c := range []struct {
		value  string
		exists bool
		want   []string
	}{
		{"a", false, []string{"a"}},
		{" a", false, []string{"a"}},
		{" a", true, []string{" a"}},
		{"a, b", false, []string{"a", "b"}},
	} {
		if got := SplitLists([]string{c.value}, func(string) bool { return c.exists }); !slices.Equal(got, c.want) {
			t.Errorf("%#v: got %q", c, got)
		}
	}
}

func TestEndOfAPipedPassword(t *testing.T) {
	const none = "there is no password on standard input"
	for name, c := range map[string]struct {
		in   io.Reader
		want string
	}{
		"end of input":                  {strings.NewReader("a"), "a"},
		"no input":                      {strings.NewReader(""), none},
		"read error":                    {io.MultiReader(strings.NewReader("a"), iotest.ErrReader(io.ErrClosedPipe)), none},
		"the byte of a newline, UTF-16": {strings.NewReader("\xff\xfe\x0a\x4e\x0b\x4e"), "\u4e0a\u4e0b"},
	} {
		got, err := firstLine(c.in)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
