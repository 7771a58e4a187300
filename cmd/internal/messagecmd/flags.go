package messagecmd

import (
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

func presettledFlag() cli.Flag {
	return &cli.BoolFlag{Name: "presettled", Usage: "send pre-settled (at most once, unacknowledged)"}
}

func windowFlag() cli.Flag {
	return &cli.IntFlag{Name: "window", Value: 1000, Usage: "allow at most `N` unsettled messages per sender"}
}

func noBodyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "no-body", Usage: "do not print the bodies of messages"}
}

// checkUTF8 refuses the text of the named option or argument if it cannot be sent as an AMQP string.
func checkUTF8(name, text string) error {
	if !utf8.ValidString(text) {
		return command.Usagef("%s %q is not valid UTF-8; convert the text, for example with iconv", name, text)
	}
	return nil
}

// checkTextOptions applies checkUTF8 to the named options.
func checkTextOptions(c *cli.Context, names ...string) error {
	for _, name := range names {
		if err := checkUTF8("--"+name, c.String(name)); err != nil {
			return err
		}
	}
	return nil
}
