package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"
)

func TestOptionsAreUniform(t *testing.T) {
	// These were released with another meaning or type. The -c and -n of stat are qdstat's.
	exceptions := []string{"stat -c", "stat -n", "run --listen", "tap --rate", "mesh invite --edge", "mesh update --users"}
	companions := map[string][]string{"--output": {"--json"}, "--json": {"--output"}, "--count": {"--quiet", "--timeout"}, "--connect-timeout": {"--timeout", "--json"}}
	shapes := map[string]string{}
	for name, cmd := range allCommands(newApp(io.Discard, io.Discard)) {
		for _, f := range cmd.Flags {
			shape := fmt.Sprintf("%T %v", f, f.Names())
			for _, spelling := range f.Names() {
				option := dashes(spelling)
				if name == "options" || slices.Contains(exceptions, name+" "+option) {
					continue
				}
				if other, seen := shapes[option]; seen && other != shape {
					t.Errorf("%s %s is %s, but elsewhere %s", name, option, shape, other)
				}
				shapes[option] = shape
				for _, companion := range companions[option] {
					if !has(cmd, companion) {
						t.Errorf("%s has %s, but not %s", name, option, companion)
					}
				}
			}
		}
	}
}

func TestEveryTimeTakesSeconds(t *testing.T) {
	for name, cmd := range allCommands(newApp(io.Discard, io.Discard)) {
		for _, f := range cmd.Flags {
			if _, is := f.(*cli.DurationFlag); !is {
				continue
			}
			option := f.Names()[0]
			forms := []string{"--" + option + " 1.5", "--" + option + "=1.5", "--" + option + " 1500ms"}
			if option == "timeout" {
				forms = append(forms, "-t 1.5", "-t1.5", "-t=1.5")
				unlimited := f.(*cli.DurationFlag).Value == 0
				if _, err := parsedTime(name, option, "-t -1"); (err == nil) != unlimited {
					t.Errorf("%s with a negative timeout: %v", name, err)
				}
			}
			for _, form := range forms {
				if got, err := parsedTime(name, option, form); err != nil || got != 1500*time.Millisecond {
					t.Errorf("%s %s: %v, %v", name, form, got, err)
				}
			}
		}
	}
}

// parsedTime returns the value that a command would get, without running it.
func parsedTime(name, option, words string) (d time.Duration, err error) {
	app := newApp(io.Discard, io.Discard)
	for _, cmd := range allCommands(app) {
		cmd.Action = func(c *cli.Context) error {
			d = c.Duration(option)
			return nil
		}
	}
	args, err := modern(app, strings.Fields("sluice "+name+" "+words))
	if err == nil {
		err = app.Run(flagsFirst(app, args))
	}
	return d, err
}
