package meshcmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
	"sluice/router/control/files"
	"sluice/router/control/measure"
)

// Mesh returns the command "sluice mesh".
func Mesh() *cli.Command {
	return &cli.Command{
		Name:      "mesh",
		Usage:     "create and run a mutual TLS mesh",
		ArgsUsage: "SUBCOMMAND [ARGUMENT]",
		Description: "Each site keeps its files in a directory (--dir). \"sluice mesh SUBCOMMAND --help\" has the options.\n\n" +
			"Examples:\n" +
			"   sluice mesh init paris --address paris.example.com\n" +
			"   sluice mesh invite rome > rome.token\n" +
			"   sluice mesh join file:rome.token",
		Subcommands: []*cli.Command{
			meshInitCommand(),
			meshInviteCommand(),
			meshJoinCommand(),
			meshRenewCommand(),
			meshCACommand(),
			meshListCommand(),
			meshApplyCommand(),
			meshShowCommand(),
			meshRollbackCommand(),
			meshUpdateCommand(),
			meshRevokeCommand(),
			meshMoveCommand(),
			meshRestoreCommand(),
			meshRotateCommand(),
		},
		Action: needSubcommand,
	}
}

// meshSubcommand adds --dir to a subcommand that works on a site's directory, and gives it an action that checks the
// arguments and calls run. The subcommand's ArgsUsage must be empty, one word, or one word in brackets if the argument is
// optional.
func meshSubcommand(cmd *cli.Command, run func(c *cli.Context, dir enroll.Dir, arg string) error) *cli.Command {
	cmd.Flags = append(cmd.Flags,
		&cli.StringFlag{Name: "dir", Value: command.MeshDir, EnvVars: []string{command.MeshDirVariable}, Usage: "the site's files are in `DIR`"})
	cmd.Action = func(c *cli.Context) error {
		optional := strings.HasPrefix(cmd.ArgsUsage, "[")
		if c.NArg() != len(strings.Fields(cmd.ArgsUsage)) && (c.NArg() > 0 || !optional) {
			return command.Usagef("wrong number of arguments; use %q", strings.TrimSpace("sluice mesh "+cmd.Name+" "+cmd.ArgsUsage))
		}
		if c.String("dir") == "" {
			return command.Usagef("--dir must name a directory")
		}
		dir := enroll.Dir(files.Whole(c.String("dir")))
		if cmd.Name == "list" || cmd.Name == "show" { // these only read, so they skip the checks below
			return run(c, dir, "")
		}
		if err := checkClock(time.Now()); err != nil {
			return err
		}
		for _, warning := range dir.Warnings() {
			command.Notef(c, "warning: %s", warning)
		}
		return run(c, dir, c.Args().First())
	}
	return cmd
}

// A system clock outside these years is assumed to be wrong. Certificates and tokens dated by it would not be valid at the
// other sites.
const earliestYear, latestYear = 2026, 2075

func checkClock(now time.Time) error {
	if year := now.Year(); year < earliestYear || year > latestYear {
		return fmt.Errorf("this machine's clock says %s, which cannot be right; set it, and repeat the command", now.UTC().Format(time.RFC3339))
	}
	return nil
}

func noteStart(c *cli.Context, dir enroll.Dir) {
	command.Notef(c, "Start its router with: sluice run -c %s", measure.Argument(dir.Path(enroll.ConfigFile)))
}

func daysOrDuration(c *cli.Context, flag string) (time.Duration, error) {
	d, err := time.ParseDuration(c.String(flag))
	if days, ok := strings.CutSuffix(c.String(flag), "d"); ok {
		var n uint64
		n, err = strconv.ParseUint(days, 10, 16)
		d = time.Duration(n) * 24 * time.Hour
	}
	if err != nil || d <= 0 {
		return 0, command.Usagef("--%s %q is not valid; use a duration such as 15m, 12h or 30d", flag, c.String(flag))
	}
	return d, nil
}

func addressFlag(c *cli.Context, flag string) (a enroll.Address, err error) {
	if err := a.UnmarshalText([]byte(c.String(flag))); err != nil {
		return a, command.Usagef("--%s: %w", flag, err)
	}
	return a, nil
}

// needSubcommand is the action of a command that has only subcommands.
func needSubcommand(c *cli.Context) error {
	var names []string
	for _, sub := range c.Command.Subcommands {
		names = append(names, sub.Name)
	}
	if name := c.Args().First(); name != "" {
		return command.Usagef("%s has no subcommand %.20q%s", c.Command.Name, name, command.Suggest(name, names))
	}
	return command.Usagef("%s needs a subcommand: %s", c.Command.Name, command.OrList(names))
}
