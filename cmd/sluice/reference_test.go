package main

import (
	"fmt"
	"io"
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
	b.WriteString("# Command reference\n\nSee [Commands](commands.md) for examples. TIME is a number of seconds, or a duration such as `500ms` or `1m30s`.\n")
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
	nameOf := func(row string) string { return strings.Split(row, "`")[1] }
	texts := map[string][]string{} // "as above" is ambiguous for an option with several
	for row := range used {
		texts[nameOf(row)] = append(texts[nameOf(row)], row)
	}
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
	for _, c := range all {
		fmt.Fprintf(&b, "\n## %s\n\n`%s`: %s\n", c.Name, strings.TrimSpace("sluice "+c.Name+" "+c.ArgsUsage), c.Usage)
		head := "\n"
		var above []string
		for _, row := range optionRows(c) {
			switch {
			case used[row] >= common:
			case len(texts[nameOf(row)]) == 1 && listed[row]:
				above = append(above, "`"+nameOf(row)+"`")
			default:
				listed[row] = true
				b.WriteString(head + row)
				head = ""
			}
		}
		if len(above) > 0 {
			fmt.Fprintf(&b, "\nAs above: %s.\n", strings.Join(above, ", "))
		}
	}
	return b.String()
}

// optionRows are the items of a list with the options of a command.
func optionRows(c *cli.Command) (rows []string) {
	for _, f := range c.Flags {
		if v, ok := f.(cli.VisibleFlag); ok && !v.IsVisible() {
			continue
		}
		var names []string
		for _, n := range f.Names() {
			names = append(names, "`"+dashes(n)+"`")
		}
		usage := ""
		if d, ok := f.(cli.DocGenerationFlag); ok {
			usage = strings.NewReplacer("\n", " ", "`", "").Replace(d.GetUsage())
		}
		rows = append(rows, fmt.Sprintf("- %s: %s\n", strings.Join(names, ", "), usage))
	}
	return rows
}
