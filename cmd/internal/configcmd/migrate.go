package configcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/migrate"
	"sluice/cmd/internal/render"
)

// Migrate returns the command "sluice migrate".
func Migrate() *cli.Command {
	return &cli.Command{
		Name:      "migrate",
		Usage:     "convert a Qpid Dispatch configuration",
		ArgsUsage: "FILE",
		Description: "Prints a qdrouterd configuration converted for sluice, with each change commented, followed\n" +
			"by a compatibility report. With --to, writes it to a directory along with users and\n" +
			"certificates. Works offline and overwrites nothing. Exit status 1 if an error needs manual\n" +
			"correction.\n\n" +
			"Examples:\n" +
			"   sluice migrate /etc/qpid-dispatch/qdrouterd.conf\n" +
			"   sluice migrate /etc/qpid-dispatch/qdrouterd.conf --to /etc/sluice",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "write sluice.conf, users and certificates into `DIR`"},
		},
		Action: migrateAction,
	}
}

func migrateAction(c *cli.Context) error {
	if c.NArg() != 1 {
		return command.Usagef("migrate needs the name of one configuration file, such as /etc/qpid-dispatch/qdrouterd.conf")
	}
	plan, err := migrate.New(c.Args().First(), c.String("to"))
	if err != nil {
		return err
	}
	w := c.App.ErrWriter // the configuration itself goes to stdout
	if c.String("to") != "" {
		w = c.App.Writer
	}
	for _, path := range plan.Read {
		fmt.Fprintf(w, "read %s\n", path)
	}
	if plan.Config == nil {
		var mistakes []string
		for _, p := range plan.Mistakes {
			if !p.Warning {
				mistakes = append(mistakes, p.String())
			}
		}
		items(w, "Copy the file, correct this in the copy, and run \"sluice migrate\" with the copy", mistakes)
		fmt.Fprintln(w, "\nIf users or certificates are missing, run \"sluice migrate\" on the machine of the old router, which has them.")
		return command.WithStatus(command.ExitFailed, fmt.Errorf("sluice cannot take over from Qpid Dispatch yet: first correct the %s above", command.Plural(plan.Mistakes.Mistakes(), "error")))
	}
	if c.String("to") == "" {
		fmt.Fprint(c.App.Writer, plan.Text)
	} else {
		if err := plan.Write(); err != nil {
			return err
		}
		for _, f := range plan.Files {
			fmt.Fprintf(w, "written %s: %s\n", f.Path, f.What)
		}
	}
	items(w, "Probes or metrics will stop working", plan.Blockers)
	if same := plan.Same(); same != nil {
		items(w, "Works as before", []string{strings.Join(same, ", ")})
	}
	items(w, "Should work as before, but have a look at it", plan.Look)
	items(w, "Clients will notice", plan.Notice)
	items(w, "Do this first", plan.First)
	switch n := len(plan.First); {
	case len(plan.Blockers) > 0:
		fmt.Fprintln(w, "\nDo not replace this router yet. Start with its probes and metrics, at the top of this report.")
	case n > 0:
		fmt.Fprintf(w, "\nsluice can replace this router when %s done.\n", command.PluralOf(n, "thing is", "things are"))
	default:
		fmt.Fprintln(w, "\nsluice can replace this router.")
	}
	return nil
}

// items prints a list under a heading, if there is any.
func items(w io.Writer, heading string, list []string) {
	if len(list) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s:\n", heading)
	for _, item := range list {
		fmt.Fprintf(w, "  - %s\n", render.Text(item))
	}
}
