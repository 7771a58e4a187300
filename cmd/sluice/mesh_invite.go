package main

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/router/control/enroll"
)

func meshInviteCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "invite",
		Usage:     "print a token that admits a site",
		ArgsUsage: "NAME",
		Description: "Run it at the CA's site. The token is a secret, and admits one router.\n\n" +
			"Examples:\n" +
			"   sluice mesh invite rome > rome.token\n" +
			"   sluice mesh invite shop --edge --expires 7d",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "edge", Usage: "the site is an edge router", DisableDefaultText: true},
			&cli.StringFlag{Name: "expires", Value: "1h", Usage: "the token is valid for `DURATION`"},
			viaFlag(),
		},
	}, meshInvite)
}

func viaFlag() cli.Flag {
	return &cli.StringFlag{Name: "via", Usage: "reach the mesh at `ADDRESS` instead of the CA's site"}
}

func meshInvite(c *cli.Context, dir enroll.Dir, name string) error {
	ttl, err := daysOrDuration(c, "expires")
	if err != nil {
		return err
	}
	via, err := addressFlag(c, "via")
	if err != nil {
		return err
	}
	role, expires := enroll.Interior, time.Now().Add(ttl)
	if c.Bool("edge") {
		role = enroll.Edge
	}
	token, err := dir.Invite(name, role, via, expires)
	if err != nil {
		return err
	}
	notef(c, "This token admits the %s router %s via %s, once, until %s.\nKeep it secret, and run \"sluice mesh join TOKEN\" at that site.",
		role, name, token.Via, expires.UTC().Format(time.RFC3339))
	_, err = fmt.Fprintln(c.App.Writer, token.Encode())
	return err
}
