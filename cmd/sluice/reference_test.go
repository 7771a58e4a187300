package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"sluice/deploy/guidetest"
)

// The guide has a reference of all commands and options, which is made of their help.
func TestCommandReference(t *testing.T) {
	guidetest.Page(t, "command-reference.md", commandReference(newApp(io.Discard, io.Discard)))
}

func commandReference(app *cli.App) string {
	var b strings.Builder
	b.WriteString("# Command reference\n\nThis is the help of every command. [Commands](commands.md) is an introduction.\n" +
		"TIME is a number of seconds, or a duration such as `500ms` or `1m30s`.\n")
	used := map[string]int{} // in how many commands an option is, by its row
	var all []*cli.Command
	var add func(prefix string, list []*cli.Command)
	add = func(prefix string, list []*cli.Command) {
		for _, c := range list {
			if c.Hidden {
				continue
			}
			one := *c
			one.Name = prefix + c.Name
			all = append(all, &one)
			for _, row := range optionRows(c) {
				used[row]++
			}
			add(one.Name+" ", c.Subcommands)
		}
	}
	add("", app.Commands)
	const common = 5 // an option of so many commands is listed once
	b.WriteString("\n## Common options\n\nEach command's help shows which of these it takes.\n\n")
	listed := map[string]bool{}
	for _, c := range all {
		for _, row := range optionRows(c) {
			if used[row] >= common && !listed[row] {
				listed[row] = true
				b.WriteString(row)
			}
		}
	}
	describedAt := map[string]string{} // the first command that has an option, by its row
	for _, c := range all {
		fmt.Fprintf(&b, "\n## %s\n\n`%s`: %s\n", c.Name, strings.TrimSpace("sluice "+c.Name+" "+c.ArgsUsage), c.Usage)
		if c.Description != "" {
			fmt.Fprintf(&b, "\n```text\n%s\n```\n", strings.TrimSpace(c.Description))
		}
		rows := slices.DeleteFunc(optionRows(c), func(row string) bool { return used[row] >= common })
		writeOptions(&b, c.Name, rows, describedAt)
	}
	return b.String()
}

// writeOptions lists the options of a command. It only names those that an earlier command has described, and adds the others to
// describedAt.
func writeOptions(b *strings.Builder, command string, rows []string, describedAt map[string]string) {
	var earlier []string
	shared := map[string][]string{} // the names of options, by the command that describes them
	head := "\n"
	for _, row := range rows {
		first, described := describedAt[row]
		if !described {
			describedAt[row] = command
			b.WriteString(head + row)
			head = ""
			continue
		}
		if shared[first] == nil {
			earlier = append(earlier, first)
		}
		shared[first] = append(shared[first], "`"+optionName.FindString(row)+"`")
	}
	for _, first := range earlier {
		fmt.Fprintf(b, "\nAs for [%s](#%s): %s.\n", first, strings.ReplaceAll(first, " ", "-"), strings.Join(shared[first], ", "))
	}
}

var optionName = regexp.MustCompile(`--[\w-]+`)

// optionRows are the items of a list with the options of a command.
func optionRows(c *cli.Command) (rows []string) {
	for _, f := range c.Flags {
		if v, ok := f.(cli.VisibleFlag); ok && !v.IsVisible() {
			continue
		}
		names, usage := optionText(f)
		rows = append(rows, fmt.Sprintf("- `%s`: %s\n", names, strings.NewReplacer("\n", " ", "`", "").Replace(usage)))
	}
	return rows
}
