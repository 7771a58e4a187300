package messagecmd

import (
	"math"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

func presettledFlag() cli.Flag {
	return &cli.BoolFlag{Name: "presettled", Usage: "send pre-settled (at most once, unacknowledged)"}
}

func windowFlag() cli.Flag {
	return deliveriesFlag("window", 1000, "allow at most `N` unsettled messages per sender")
}

// deliveriesFlag is an option for a number of deliveries in flight. AMQP counts them with serial numbers of 32 bits, which
// can be at most 2^31-1 apart (§2.8.10).
func deliveriesFlag(name string, value int, usage string) cli.Flag {
	check := func(_ *cli.Context, n int) error {
		switch {
		case n < 1:
			return command.Usagef("--%s must be at least 1, but is %d", name, n)
		case n > math.MaxInt32:
			return command.Usagef("--%s must be at most %d, the limit of AMQP, but is %d", name, math.MaxInt32, n)
		}
		return nil
	}
	return &cli.IntFlag{Name: name, Value: value, Usage: usage, Action: check}
}

// rateFlag is --rate, in messages per second.
func rateFlag(usage string) cli.Flag {
	check := func(_ *cli.Context, perSecond float64) error {
		if math.IsNaN(perSecond) {
			return command.Usagef(`--rate "NaN" is not valid; use a number`)
		}
		return nil
	}
	return &cli.Float64Flag{Name: "rate", Usage: usage, Action: check}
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
