package messagecmd

import "github.com/urfave/cli/v2"

func presettledFlag() cli.Flag {
	return &cli.BoolFlag{Name: "presettled", Usage: "send pre-settled (at most once, unacknowledged)"}
}

func windowFlag() cli.Flag {
	return &cli.IntFlag{Name: "window", Value: 1000, Usage: "allow at most `N` unsettled messages per sender"}
}

func noBodyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "no-body", Usage: "do not print the bodies of messages"}
}
