package main

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/render"
)

// outputFlag is the option -o, with the formats that a command has; the first is the usual one.
func outputFlag(formats ...string) cli.Flag {
	return &cli.StringFlag{Name: "output", Aliases: []string{"o"}, DefaultText: formats[0], Usage: "print `FORMAT`: " + orList(formats),
		Action: func(_ *cli.Context, format string) error {
			if !slices.Contains(formats, format) {
				return usagef("there is no output format %q%s", format, known(format, formats))
			}
			return nil
		}}
}

// outputFormats are the formats of a command, as its option -o names them.
func outputFormats(c *cli.Command) []string {
	f, is := flagNamed(c, "--output").(*cli.StringFlag)
	if !is {
		return nil
	}
	_, list, _ := strings.Cut(f.Usage, ": ")
	return strings.Split(strings.ReplaceAll(list, " or ", ", "), ", ")
}

// known completes an error about a name: with the nearest that there is, or with all.
func known(name string, names []string) string {
	if near := didYouMean(name, names); near != "" {
		return near
	}
	return "; use " + orList(names)
}

// orList returns "a, b or c".
func orList(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// output is the format that was asked for; --json and --csv are short for that.
func output(c *cli.Context) string {
	for _, format := range []string{"json", "csv"} {
		if c.Bool(format) {
			return format
		}
	}
	return c.String("output")
}

// structured tells whether one object was asked for instead of text.
func structured(c *cli.Context) bool { return output(c) == "json" || output(c) == "yaml" }

// writeValue prints a value in JSON or YAML, if that was asked for.
func writeValue(c *cli.Context, v any) (done bool, err error) {
	switch output(c) {
	case "json":
		data, err := render.JSON(v)
		if err == nil {
			_, err = c.App.Writer.Write(append(data, '\n'))
		}
		return true, err
	case "yaml":
		data, err := yamlOf(v)
		if err == nil {
			_, err = c.App.Writer.Write(data)
		}
		return true, err
	}
	return false, nil
}

// yamlOf returns in YAML what json.Marshal returns in JSON: the same names in the same order.
func yamlOf(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return render.YAML(data)
}
