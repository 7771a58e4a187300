package configcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/migrate"
	"sluice/cmd/internal/render"
	"sluice/router/control/config"
)

// Migrate returns the command "sluice migrate".
func Migrate() *cli.Command {
	return &cli.Command{
		Name:      "migrate",
		Usage:     "convert a configuration of Qpid Dispatch, or of an earlier release",
		ArgsUsage: "FILE...",
		Description: "Prints the converted configuration, with each change commented, followed by a compatibility\n" +
			"report. Where a safe default would change the router's behaviour, it adds the line that keeps\n" +
			"that behaviour, and reports each such line as insecure. With --to, writes the result to\n" +
			"a directory, along with the users and certificates of Qpid Dispatch. Works offline and\n" +
			"overwrites nothing. Exit status 1 if an error needs manual correction.\n\n" +
			"For an earlier release, give all files of the router. They become one file. --from sluice\n" +
			"is for 0.9, and keeps the logins and TLS that 0.9 required by default. A file of 0.8 or\n" +
			"earlier, whose listeners were open by default, needs --from sluice-0.8.\n\n" +
			"Examples:\n" +
			"   sluice migrate /etc/qpid-dispatch/qdrouterd.conf\n" +
			"   sluice migrate /etc/qpid-dispatch/qdrouterd.conf --to /etc/sluice\n" +
			"   sluice migrate --from sluice /etc/sluice/sluice.conf > new.conf",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "write sluice.conf, users and certificates into `DIR`"},
			&cli.StringFlag{Name: "from", Value: "dispatch", Usage: "the `PRODUCT` that ran the file: dispatch, sluice for 0.9, or sluice-0.8 for 0.8 and earlier"},
		},
		Action: migrateAction,
	}
}

// predecessors has the values of --from.
var predecessors = map[string]config.Predecessor{
	"dispatch": config.Dispatch, "sluice": config.Sluice09, "sluice-0.9": config.Sluice09, "sluice-0.8": config.Sluice08,
}

// planMigration reads the old configuration. It also returns a name for the product that ran it.
func planMigration(c *cli.Context) (plan *migrate.Plan, former string, err error) {
	switch from, known := predecessors[c.String("from")]; {
	case !known:
		return nil, "", command.Usagef("--from must be dispatch, sluice or sluice-0.8, but is %q", c.String("from"))
	case from != config.Dispatch && c.NArg() > 0:
		plan, err = migrate.NewUpgrade(c.Args().Slice(), c.String("to"), from)
		return plan, "the earlier release", err
	case c.NArg() != 1:
		return nil, "", command.Usagef("migrate needs the name of one configuration file, such as /etc/qpid-dispatch/qdrouterd.conf")
	}
	plan, err = migrate.New(c.Args().First(), c.String("to"))
	return plan, "Qpid Dispatch", err
}

func migrateAction(c *cli.Context) error {
	plan, former, err := planMigration(c)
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
	// An upgrade also has changes that depend on the clients, so the file cannot show that a section works as before.
	isUpgrade := predecessors[c.String("from")] != config.Dispatch
	if same := plan.Same(); same != nil && !isUpgrade {
		items(w, "Works as before", []string{strings.Join(same, ", ")})
	}
	items(w, "Should work as before, but have a look at it", plan.Look)
	items(w, "Works as before, but leaves a door open. Secure it, and then remove the added line", plan.Open)
	items(w, "Clients will notice", plan.Notice)
	items(w, "The new file does not keep these access rules. Check who needs them first", plan.Rights)
	items(w, "Do this first", plan.First)
	fmt.Fprintf(w, "\n%s\n", conclusion(plan, isUpgrade))
	return nil
}

// conclusion returns the end of the report, which follows the lists of plan.Rights and plan.First.
func conclusion(plan *migrate.Plan, isUpgrade bool) string {
	const steps = "This report does not cover every change. Follow the steps in UPGRADING.md too."
	n, todo := len(plan.Rights)+len(plan.First), "the last item above"
	if n > 1 {
		todo = fmt.Sprintf("the last %d items above", n)
	}
	switch blocked := len(plan.Blockers) > 0; {
	case isUpgrade && blocked:
		return "Do not upgrade this router yet. Start with its probes and metrics, at the top of this report.\n" + steps
	case isUpgrade && n > 0:
		return "Before you upgrade, deal with " + todo + ".\n" + steps
	case isUpgrade:
		return steps
	case blocked:
		return "Do not replace this router yet. Start with its probes and metrics, at the top of this report."
	case n > 0:
		return "sluice can replace this router when you have dealt with " + todo + "."
	}
	return "sluice can replace this router."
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
