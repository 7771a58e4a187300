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
		Usage:     "convert a configuration of Qpid Dispatch, or of an earlier release",
		ArgsUsage: "FILE",
		Description: "Prints the converted configuration, with each change commented, followed by a compatibility\n" +
			"report. Where a safe default would change the router's behaviour, it adds the line that keeps\n" +
			"that behaviour, and reports the door that the line leaves open. With --to, writes the result to\n" +
			"a directory, along with the users and certificates of Qpid Dispatch. Works offline and\n" +
			"overwrites nothing. Exit status 1 if an error needs manual correction.\n\n" +
			"Examples:\n" +
			"   sluice migrate /etc/qpid-dispatch/qdrouterd.conf\n" +
			"   sluice migrate /etc/qpid-dispatch/qdrouterd.conf --to /etc/sluice\n" +
			"   sluice migrate --from sluice /etc/sluice/sluice.conf > new.conf",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "write sluice.conf, users and certificates into `DIR`"},
			&cli.StringFlag{Name: "from", Value: "dispatch", Usage: "report the differences from `PRODUCT`: dispatch, or sluice for an earlier release"},
		},
		Action: migrateAction,
	}
}

func migrateAction(c *cli.Context) error {
	if c.NArg() != 1 {
		return command.Usagef("migrate needs the name of one configuration file, such as /etc/qpid-dispatch/qdrouterd.conf")
	}
	newPlan, former := migrate.New, "Qpid Dispatch"
	switch from := c.String("from"); from {
	case "dispatch":
	case "sluice":
		newPlan, former = migrate.NewUpgrade, "the earlier release"
	default:
		return command.Usagef("--from must be dispatch or sluice, but is %q", from)
	}
	plan, err := newPlan(c.Args().First(), c.String("to"))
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
		return command.WithStatus(command.ExitFailed, fmt.Errorf("sluice cannot take over from %s yet: first correct the %s above", former, command.Plural(plan.Mistakes.Mistakes(), "error")))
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
	items(w, "Works as before, but leaves a door open; remove each line that you do not need", plan.Open)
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
