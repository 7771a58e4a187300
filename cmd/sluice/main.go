package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/admincmd"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/configcmd"
	"sluice/cmd/internal/meshcmd"
	"sluice/cmd/internal/messagecmd"
	"sluice/cmd/internal/render"
	"sluice/cmd/internal/runcmd"
	"sluice/cmd/internal/stat"
	"sluice/router/control/logging"
	"sluice/router/control/schema"
)

func main() { os.Exit(runcmd.Host(os.Args, sluice)) }

// sluice runs a command line and returns the exit status.
func sluice(args []string, stdout, stderr io.Writer) int {
	app := newApp(stdout, stderr)
	args, err := expandEntrypoint(args)
	if err == nil {
		args, err = modern(app, args)
	}
	if err == nil {
		err = app.RunContext(context.Background(), flagsFirst(app, args))
	}
	if err == nil {
		return command.ExitOK
	}
	if text := err.Error(); text != "" {
		for line := range strings.Lines("sluice: " + render.Text(text) + "\n") {
			fmt.Fprint(stderr, logging.JournalPrefix(stderr, logging.Error), line)
		}
	}
	return command.StatusOf(err)
}

// newApp lists the commands. This package has only those about the program itself, such as its help; the others
// are in cmd/internal/*cmd.
func newApp(stdout, stderr io.Writer) *cli.App {
	app := &cli.App{
		Name:      "sluice",
		Usage:     "AMQP 1.0 message router",
		UsageText: "sluice COMMAND [OPTION]... [ARGUMENT]...",
		Description: "\"sluice COMMAND --help\" shows examples.\n\n" +
			"Exit status:\n" +
			"   0  success\n" +
			"   1  failure\n" +
			"   2  wrong usage\n" +
			"   3  no connection, or it was lost\n" +
			"   4  a link or a message was refused, a message was lost or late, or a router did not answer",
		Flags:           []cli.Flag{&cli.BoolFlag{Name: "version", Aliases: []string{"v"}, Usage: "print the version", DisableDefaultText: true}},
		Writer:          stdout,
		ErrWriter:       stderr,
		HideVersion:     true,
		HideHelpCommand: true,
		ExitErrHandler:  func(*cli.Context, error) {}, // main does it
		OnUsageError:    usageError,

		DisableSliceFlagSeparator: true,
		Commands: []*cli.Command{
			runcmd.Run(assemble),
			configcmd.Check(),
			admincmd.Reload(),
			configcmd.Migrate(),
			messagecmd.Send(),
			messagecmd.Receive(),
			messagecmd.Tap(),
			messagecmd.Request(),
			messagecmd.Reply(),
			messagecmd.Bench(),
			admincmd.Stat(),
			messagecmd.Trace(),
			messagecmd.Find(),
			admincmd.Manage(),
			meshcmd.Mesh(),
			configcmd.Users(),
			configcmd.Explain(),
			configcmd.Context(),
			optionsCommand(),
			guideCommand(),
			versionCommand(),
			completionCommand(),
			completeCommand(),
			manualCommand(),
		},
		Action: func(c *cli.Context) error {
			if c.NArg() > 0 {
				return unknownCommand(c.App, c.Args().First())
			}
			if c.Bool("version") {
				return printVersion(c)
			}
			return cli.ShowAppHelp(c)
		},
	}
	for _, c := range app.Commands {
		applyDefaults(c.Name, c)
		for _, sub := range c.Subcommands {
			applyDefaults(c.Name+" "+sub.Name, sub)
		}
	}
	return app
}

// applyDefaults gives a command the help and the usage errors that all have in common.
func applyDefaults(name string, c *cli.Command) {
	c.HideHelpCommand = true // help and h may be addresses
	c.CustomHelpTemplate = helpOf(name, c)
	c.OnUsageError = usageError
}

// synonyms are what other programs call the commands. The nearest spelling would mislead: start is not stat.
var synonyms = map[string]string{
	"start": "run", "serve": "run", "server": "run",
	"pub": "send", "publish": "send", "produce": "send",
	"sub": "receive", "subscribe": "receive", "consume": "receive", "recv": "receive",
	"status": "stat", "validate": "check",
}

func unknownCommand(app *cli.App, name string) error {
	var names []string
	for _, c := range shown(app) {
		names = append(names, c.Name)
	}
	if near := cmp.Or(synonyms[name], schema.Nearest(name, names)); near != "" {
		return command.Usagef("unknown command %q; did you mean %s?", name, near)
	}
	return command.Usagef("unknown command %q; use one of %s", name, strings.Join(names, ", "))
}

// usageError replaces the default, which prints the whole help after every
// slip.
func usageError(c *cli.Context, err error, _ bool) error {
	text := err.Error()
	if name, ok := strings.CutPrefix(text, "flag provided but not defined: -"); ok {
		name = strings.TrimLeft(name, "-")
		if parent := parentOf(c); parent != nil && has(subcommandFlags(parent), dashes(name)) {
			return command.Usagef("%s does not apply to %q", dashes(name), commandLine(c))
		}
		var known []string
		for _, f := range flagsOf(c) {
			known = append(known, f.Names()...)
		}
		if near := schema.Nearest(name, known); near != "" && (len(name) > 1 || strings.EqualFold(name, near)) { // any two one-letter names differ by one edit
			return command.Usagef("unknown option %s; did you mean %s?", dashes(name), dashes(near))
		}
		return command.Usagef("unknown option %s; see \"%s --help\"", dashes(name), commandLine(c))
	}
	if name, ok := strings.CutPrefix(text, "flag needs an argument: -"); ok {
		return command.Usagef("%s needs a value; use %s", dashes(strings.TrimLeft(name, "-")), valueWords(c, strings.TrimLeft(name, "-")))
	}
	if m := invalidValue.FindStringSubmatch(text); m != nil {
		return command.Usagef("%s %q is not valid; use %s", dashes(m[2]), m[1], valueWords(c, m[2]))
	}
	return command.Usagef("%s", text)
}

// invalidValue is what package flag says of a value that it cannot parse.
var invalidValue = regexp.MustCompile(`^invalid (?:boolean )?value "(.*)" for (?:flag )?-([-\w]+): `)

// dashes returns the name of an option as it is typed.
func dashes(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}

// valueWords says what an option takes.
func valueWords(c *cli.Context, name string) string {
	for _, f := range flagsOf(c) {
		if !slices.Contains(f.Names(), name) {
			continue
		}
		switch f.(type) {
		case *cli.DurationFlag:
			return "seconds or a duration such as 500ms or 1m30s"
		case *cli.IntFlag:
			return "an integer"
		case *cli.Float64Flag:
			return "a number"
		case *cli.GenericFlag:
			return fmt.Sprintf("seconds or a duration such as 500ms, from %v to 24h", stat.MinInterval)
		case *cli.BoolFlag:
			return fmt.Sprintf("--%[1]s or --%[1]s=false", name)
		}
		names, _ := optionText(f)
		typed, _, _ := strings.Cut(names, ", ")
		return typed // such as --url URL
	}
	return "text"
}

func flagsOf(c *cli.Context) []cli.Flag {
	if c.Command != nil && len(c.Command.Flags) > 0 {
		return c.Command.Flags
	}
	return c.App.Flags
}
