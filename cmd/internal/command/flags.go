package command

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// RepeatedFlag is an option that may be given several times. Each value arrives as it was typed, because
// the application has DisableSliceFlagSeparator.
func RepeatedFlag(name, usage string, aliases ...string) cli.Flag {
	return &cli.StringSliceFlag{Name: name, Aliases: aliases, Usage: usage, KeepSpace: true}
}

// SplitLists replaces each value with its comma-separated items, unless it names something as it stands.
func SplitLists(values []string, exists func(string) bool) (items []string) {
	for _, value := range values {
		if plain := !strings.Contains(value, ",") && value == strings.TrimSpace(value); plain || exists(value) {
			items = append(items, value)
			continue
		}
		for item := range strings.SplitSeq(value, ",") {
			items = append(items, strings.TrimSpace(item))
		}
	}
	return items
}

// FlagNamed returns the flag that a word such as --count names, or nil.
func FlagNamed(c *cli.Command, word string) cli.Flag {
	name := strings.TrimLeft(word, "-")
	for _, f := range c.Flags {
		if name != word && slices.Contains(f.Names(), name) {
			return f
		}
	}
	return nil
}

// Given tells whether an option that takes text has any. A variable that is empty gives none.
func Given(c *cli.Context, name string) bool { return c.IsSet(name) && c.String(name) != "" }
