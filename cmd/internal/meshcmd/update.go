package meshcmd

import (
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
)

func meshUpdateCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "update",
		Usage:     "change a site's address or what it is approved for",
		ArgsUsage: "NAME",
		Description: "Run it at the CA's site, before or after the site has moved. The other routers keep their connections\n" +
			"to it, and make new ones to the new address.\n\n" +
			"Examples:\n" +
			"   sluice mesh update rome --address rome.example.net\n" +
			"   sluice mesh update shop --client-hosts shop.example.com --users yes",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "address", Usage: "other sites connect to `ADDRESS`"},
			&cli.StringFlag{Name: "client-hosts", Usage: "approve `HOSTS` for the site's listener for clients: HOST[:PORT],... or \"none\""},
			&cli.StringFlag{Name: "users", Usage: "whether the edge site gets the password verifiers: `yes|no`"},
		},
	}, meshUpdate)
}

func meshUpdate(c *cli.Context, dir enroll.Dir, name string) error {
	u, err := newUpdate(c)
	if err != nil {
		return err
	}
	if err := dir.Update(name, u); err != nil {
		return err
	}
	command.Notef(c, "Updated %s. This site's router tells the others within seconds, or when it next starts.", name)
	if u.Address != nil {
		command.Notef(c, "The listener \"mesh\" of site %s must accept connections to %s.", name, u.Address)
	}
	if u.ClientHosts != nil {
		noteSharedHosts(c, dir, name)
		noteClientListener(c, name, *u.ClientHosts)
	}
	return nil
}

func newUpdate(c *cli.Context) (u enroll.Update, err error) {
	if c.IsSet("address") {
		at, err := addressFlag(c, "address")
		if err != nil {
			return u, err
		}
		if at.Host == "" || c.String("address") == "none" {
			return u, command.Usagef("--address needs HOST[:PORT] or a URL; to take a site's address away, revoke it and invite it again")
		}
		u.Address = &at
	}
	if c.IsSet("client-hosts") {
		u.ClientHosts = new([]string)
		if c.String("client-hosts") != "none" {
			if *u.ClientHosts, err = clientHostsFlag(c, enroll.DefaultClientPort); err != nil {
				return u, err
			}
		}
	}
	if answer := c.String("users"); c.IsSet("users") {
		if answer != "yes" && answer != "no" {
			return u, command.Usagef("--users %.20q is not valid; use yes or no", answer)
		}
		u.Users = new(answer == "yes")
	}
	if u == (enroll.Update{}) {
		return u, command.Usagef("nothing to change; use --address, --client-hosts or --users")
	}
	return u, nil
}
