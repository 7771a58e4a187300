package main

import (
	"github.com/urfave/cli/v2"

	"sluice/router/control/enroll"
)

func meshRevokeCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "revoke",
		Usage:     "exclude a site, or cancel an invitation",
		ArgsUsage: "NAME",
		Description: "Run it at the CA's site. Every router disconnects NAME.\n\n" +
			"Examples:\n" +
			"   sluice mesh revoke rome",
	}, meshRevoke)
}

func meshRevoke(c *cli.Context, dir enroll.Dir, name string) error {
	err := dir.Revoke(name)
	if err == nil {
		notef(c, "Revoked %s. This site's router tells the others within seconds, or when it next starts.", name)
	}
	return err
}
