package main

import (
	"iter"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

// allCommands yields every command that is not hidden, and its subcommands, each with its full name, such as "mesh init".
func allCommands(app *cli.App) iter.Seq2[string, *cli.Command] {
	return func(yield func(string, *cli.Command) bool) {
		for _, c := range shown(app) {
			if !yield(c.Name, c) {
				return
			}
			for _, sub := range c.Subcommands {
				if !yield(c.Name+" "+sub.Name, sub) {
					return
				}
			}
		}
	}
}

// parentOf returns the parent of the running command, or nil if the running command is not a subcommand.
func parentOf(c *cli.Context) *cli.Command {
	for _, parent := range c.App.Commands {
		if slices.Contains(parent.Subcommands, c.Command) {
			return parent
		}
	}
	return nil
}

// commandLine returns the words that start the running command, such as "sluice mesh init".
func commandLine(c *cli.Context) string {
	if parent := parentOf(c); parent != nil {
		return "sluice " + parent.Name + " " + c.Command.Name
	}
	if c.Command.Name == c.App.Name {
		return "sluice"
	}
	return "sluice " + c.Command.Name
}

// subcommandFlags returns a synthetic command that has the flags of all subcommands of c.
func subcommandFlags(c *cli.Command) *cli.Command {
	all := new(cli.Command)
	for _, sub := range c.Subcommands {
		all.Flags = append(all.Flags, sub.Flags...)
	}
	return all
}

// cutSubcommand finds the name of a subcommand of c, which options may precede, and returns the other words.
func cutSubcommand(c *cli.Command, words []string) (name string, rest []string) {
	all := subcommandFlags(c)
	for i := 0; i < len(words); i++ {
		if !strings.HasPrefix(words[i], "-") {
			return words[i], slices.Concat(words[:i], words[i+1:])
		}
		if f := command.FlagNamed(all, words[i]); f != nil && takesValue(f) {
			i++
		}
	}
	return "", words
}
