package configcmd

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
	"sluice/router/control/auth"
	"sluice/router/control/schema"
)

// Users returns the command "sluice users".
func Users() *cli.Command {
	return &cli.Command{
		Name:      "users",
		Usage:     "manage users and passwords",
		ArgsUsage: "add FILE NAME | remove FILE NAME | list FILE | import SASLDB [--to FILE]",
		Description: "\"add\" creates a user or changes a password, which it prompts for or reads from a pipe. The\n" +
			"file stores SCRAM verifiers, not passwords. \"import\" converts a Cyrus sasldb. A\n" +
			"running router applies changes within seconds.\n\n" +
			"Examples:\n" +
			"   sluice users add /etc/sluice/users alice\n" +
			"   sluice users add /etc/sluice/users alice --password file:alice.txt\n" +
			"   pwgen 20 1 | tee secret | sluice users add /etc/sluice/users robot\n" +
			"   sluice users import /var/lib/qdrouterd/qdrouterd.sasldb --to /etc/sluice/users",
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "password", Usage: "with add: the password `TEXT`, env:NAME or file:PATH"},
			&cli.StringFlag{Name: "to", Usage: "with import: add the users to `FILE` instead of printing them"},
		}, command.ObjectFlags()...),
		Action: users,
	}
}

// UsersVerbs are what can be done, and what each needs besides.
var UsersVerbs = map[string][]string{"add": {"FILE", "NAME"}, "remove": {"FILE", "NAME"}, "list": {"FILE"}, "import": {"SASLDB"}}

func users(c *cli.Context) error {
	verb := c.Args().First()
	args := c.Args().Tail()
	needs, known := UsersVerbs[verb]
	if !known {
		if near := schema.Nearest(verb, []string{"add", "remove", "list", "import"}); near != "" {
			return command.Usagef("users has no subcommand %q; did you mean %s?", verb, near)
		}
		return command.Usagef("users needs a subcommand: add, remove, list or import")
	}
	if len(args) != len(needs) {
		return command.Usagef("wrong number of arguments; use \"sluice users %s %s\"", verb, strings.Join(needs, " "))
	}
	for flag, of := range map[string]string{"password": "add", "to": "import", "json": "list", "output": "list"} {
		if c.IsSet(flag) && verb != of {
			return command.Usagef("--%s works only with \"sluice users %s\"", flag, of)
		}
	}
	switch verb {
	case "add":
		return addUser(c, args[0], args[1])
	case "remove":
		return auth.EditUsers(args[0], false, func(f *auth.UsersFile) error {
			if !f.Remove(args[1]) {
				return fmt.Errorf("the file %s has no user %q", args[0], args[1])
			}
			return nil
		})
	case "list":
		return listUsers(c, args[0])
	}
	return importUsers(c, args[0])
}

func addUser(c *cli.Context, path, name string) error {
	password, err := command.NewPassword(c, name)
	if err != nil {
		return err
	}
	return auth.EditUsers(path, true, func(f *auth.UsersFile) error {
		what := "was added"
		if f.Has(name) {
			what = "has a new password"
		}
		if err := f.Set(name, password); err != nil {
			return err
		}
		fmt.Fprintf(c.App.ErrWriter, "user %s %s\n", name, what)
		return nil
	})
}

func listUsers(c *cli.Context, path string) error {
	u, err := auth.LoadUsers(path)
	if err != nil {
		return err
	}
	list := u.List()
	type user struct {
		Name       string   `json:"name"`
		Mechanisms []string `json:"mechanisms"`
	}
	out := make([]user, len(list))
	for i, u := range list {
		out[i] = user(u)
	}
	if done, err := command.WriteValue(c, out); done {
		return err
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	for _, u := range list {
		fmt.Fprintf(w, "%s\t%s\n", render.Line(u.Name), strings.Join(u.Mechanisms, " "))
	}
	return w.Flush()
}

func importUsers(c *cli.Context, path string) error {
	entries, err := auth.LoadSASLDB(path)
	if err != nil {
		return err
	}
	if c.String("to") == "" {
		text, err := auth.ImportText(entries)
		if err == nil {
			_, err = c.App.Writer.Write(text)
		}
		return err
	}
	if err := auth.EditUsers(c.String("to"), true, func(f *auth.UsersFile) error { return f.Import(entries) }); err != nil {
		return err
	}
	fmt.Fprintf(c.App.ErrWriter, "%s imported\n", command.Plural(len(entries), "user"))
	return nil
}
