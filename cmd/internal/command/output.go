package command

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/render"
)

// An outputFlag is a string flag that keeps its possible values.
type outputFlag struct {
	cli.StringFlag
	formats []string
}

// OutputFlag is the option -o, with the formats that a command has; the first is the usual one.
func OutputFlag(formats ...string) cli.Flag {
	flag := cli.StringFlag{Name: "output", Aliases: []string{"o"}, DefaultText: formats[0], Usage: "print `FORMAT`: " + OrList(formats),
		Action: func(_ *cli.Context, format string) error {
			if !slices.Contains(formats, format) {
				return Usagef("there is no output format %q%s", format, Suggest(format, formats))
			}
			return nil
		}}
	return &outputFlag{flag, formats}
}

// JSONFlag accompanies every OutputFlag.
func JSONFlag() cli.Flag { return &cli.BoolFlag{Name: "json", Usage: "the same as -o json"} }

// OutputFormats returns the formats that a command's option -o accepts, or nil if it has no such option.
func OutputFormats(c *cli.Command) []string {
	if f, ok := FlagNamed(c, "--output").(*outputFlag); ok {
		return f.formats
	}
	return nil
}

// Output is the format that was asked for; --json and --csv are short for that.
func Output(c *cli.Context) string {
	for _, format := range []string{"json", "csv"} {
		if c.Bool(format) {
			return format
		}
	}
	return c.String("output")
}

// Structured tells whether one object was asked for instead of text.
func Structured(c *cli.Context) bool { return Output(c) == "json" || Output(c) == "yaml" }

// WriteValue prints a value in JSON or YAML, if that was asked for.
func WriteValue(c *cli.Context, v any) (done bool, err error) {
	switch Output(c) {
	case "json":
		data, err := render.JSON(v)
		if err == nil {
			_, err = c.App.Writer.Write(append(data, '\n'))
		}
		return true, err
	case "yaml":
		data, err := YAMLOf(v)
		if err == nil {
			_, err = c.App.Writer.Write(data)
		}
		return true, err
	}
	return false, nil
}

// YAMLOf returns in YAML what json.Marshal returns in JSON: the same names in the same order.
func YAMLOf(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return render.YAML(data)
}

// ObjectFlags have a command print objects instead of text: in JSON one on each line, on stdout.
func ObjectFlags() []cli.Flag {
	return []cli.Flag{
		OutputFlag("text", "json", "yaml"),
		JSONFlag(),
	}
}

func Notef(c *cli.Context, format string, args ...any) {
	_, _ = fmt.Fprintln(c.App.ErrWriter, render.Text(fmt.Sprintf(format, args...)))
}
