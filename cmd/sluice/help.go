package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

// optionsCommand explains the options that many commands have.
func optionsCommand() *cli.Command {
	return &cli.Command{
		Name:  "options",
		Usage: "describe the connection, authentication and TLS options",
		Description: "send, receive, tap, request, reply, bench, stat, trace, find, manage, reload and context have these options.\n" +
			"\"sluice context\" saves their values under a name.\n\n" +
			"Examples:\n" +
			"   sluice stat --url amqp://router.example.com\n" +
			"   sluice stat --url wss://router.example.com               # over a WebSocket\n" +
			"   sluice stat --url amqps://router.example.com --user alice --password env:PASSWORD\n" +
			"   sluice stat --url amqps://router.example.com --cacert ca.pem --cert me.pem --key me.key",
		Flags: command.ConnectFlags(),
		Action: func(c *cli.Context) error {
			if c.NArg() > 0 {
				return command.Usagef("the command \"options\" takes no arguments; remove %q", c.Args().First())
			}
			return cli.ShowSubcommandHelp(c)
		},
	}
}

// optionText returns how an option is typed, and what it does.
func optionText(f cli.Flag) (names, about string) {
	names, about, _ = strings.Cut(f.String(), "\t")
	names, _, _ = strings.Cut(names, " [ ") // of those that may be repeated
	for _, obvious := range []string{"false", "0", "0s"} {
		about = strings.TrimSuffix(about, " (default: "+obvious+")")
	}
	if before, after, twice := strings.Cut(about, " (default"); twice && strings.Contains(after, " (default") {
		first, _, _ := strings.Cut(after, ")")
		about = before + " (default" + first + ")"
	}
	return names, strings.TrimSpace(about)
}

// visibleOptions are the options of a command that its help shows. The common ones are left to
// "sluice options".
func visibleOptions(c *cli.Command) (own []cli.Flag, common bool) {
	for _, f := range c.Flags {
		if v, ok := f.(cli.VisibleFlag); ok && !v.IsVisible() {
			continue
		}
		if g, ok := f.(cli.CategorizableFlag); ok && g.GetCategory() == command.ConnectCategory && c.Name != "options" {
			common = true
			continue
		}
		own = append(own, f)
	}
	return own, common
}

// helpOf returns what "sluice COMMAND --help" prints, as a template of cli.
func helpOf(name string, c *cli.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "NAME:\n   sluice %s - %s\n\nUSAGE:\n   sluice %s", name, c.Usage, name)
	if len(c.Flags) > 0 {
		b.WriteString(" [OPTION]...")
	}
	if c.ArgsUsage != "" {
		b.WriteString(" " + c.ArgsUsage)
	}
	b.WriteString("\n\nDESCRIPTION:\n")
	for line := range strings.SplitSeq(c.Description, "\n") {
		b.WriteString(strings.TrimRight("   "+line, " ") + "\n")
	}
	if len(c.Subcommands) > 0 {
		b.WriteString("\nSUBCOMMANDS:\n")
	}
	for _, sub := range c.Subcommands {
		fmt.Fprintf(&b, "   %s\t%s\n", strings.TrimSpace(sub.Name+" "+sub.ArgsUsage), sub.Usage)
	}
	own, common := visibleOptions(c)
	b.WriteString("\nOPTIONS:\n")
	for _, f := range own {
		names, about := optionText(f)
		fmt.Fprintf(&b, "   %s\t%s\n", names, about)
	}
	b.WriteString("   --help, -h\tshow help\n")
	if common {
		b.WriteString("\nThe options for connecting, such as --url and --user, are explained by \"sluice options\".\n")
	}
	return strings.ReplaceAll(b.String(), "{{", `{{"{{"}}`)
}
