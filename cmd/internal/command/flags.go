package command

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
)

// The default of "sluice mesh --dir", and the variable that overrides it.
const (
	MeshDir         = "sluice-mesh"
	MeshDirVariable = "SLUICE_MESH_DIR"
)

// TimeoutFlag is -t: how long a command waits for its next message or response. If the default value is positive, the option
// must be positive too. If the default is 0, an option of 0 or less means no limit.
func TimeoutFlag(value time.Duration, usage string) cli.Flag {
	check := func(_ *cli.Context, d time.Duration) error {
		if d <= 0 && value > 0 {
			return Usagef("--timeout must be positive, but is %v", d)
		}
		return nil
	}
	return &cli.DurationFlag{Name: "timeout", Aliases: []string{"t"}, Value: value, Usage: usage, Action: check}
}

// AllowsOpenListeners is the effect of --allow-insecure on --listen and --http.
const AllowsOpenListeners = "let other machines use --listen and --http without a login"

// AllowInsecureFlag is --allow-insecure, with the text that says what it allows.
func AllowInsecureFlag(usage string) cli.Flag {
	return &cli.BoolFlag{
		Name: "allow-insecure", EnvVars: []string{"SLUICE_ALLOW_INSECURE"}, DisableDefaultText: true,
		Usage: usage,
	}
}

// CountFlag is -n: the number of messages after which a command ends.
func CountFlag(value int, usage string) cli.Flag {
	check := func(_ *cli.Context, n int) error {
		if n < 0 {
			return Usagef("--count must not be negative, but is %d", n)
		}
		return nil
	}
	return &cli.IntFlag{Name: "count", Aliases: []string{"n"}, Value: value, Usage: usage, Action: check}
}

// QuietFlag is -q: a command prints its results and errors, but not its progress.
func QuietFlag(usage string) cli.Flag {
	return &cli.BoolFlag{Name: "quiet", Aliases: []string{"q"}, Usage: usage}
}

// AllFlag is --all, the alternative to the --router of RouterFlags.
func AllFlag() cli.Flag {
	return &cli.BoolFlag{Name: "all", Usage: "target all routers of the mesh, including edge routers"}
}

// ParseTime reads the TIME of an option: a number of seconds, or a duration with units.
func ParseTime(text string) (time.Duration, error) {
	if seconds, err := strconv.ParseFloat(text, 64); err == nil {
		text = strconv.FormatFloat(seconds, 'f', -1, 64) + "s"
	}
	return time.ParseDuration(text)
}

// RepeatedFlag is an option that may be given several times. Each value arrives as it was typed, because
// the application has DisableSliceFlagSeparator.
func RepeatedFlag(name, usage string, aliases ...string) cli.Flag {
	return &cli.StringSliceFlag{Name: name, Aliases: aliases, Usage: usage, KeepSpace: true}
}

// SplitLists splits each value at commas, and trims the spaces around the items. It keeps a value unchanged if exists
// reports true for it, as for the name of a file that contains a comma.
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

// Given reports whether a string option is set to a non-empty value. An empty environment variable does not count.
func Given(c *cli.Context, name string) bool { return c.IsSet(name) && c.String(name) != "" }
