package meshcmd

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
)

func meshInviteCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "invite",
		Usage:     "print a token that admits a site or a client",
		ArgsUsage: "NAME",
		Description: "Run it at the CA's site. The token is a secret, and admits one router or client. A client\n" +
			"joins at the first client host of the mesh, unless --via names another.\n\n" +
			"Examples:\n" +
			"   sluice mesh invite rome > rome.token\n" +
			"   sluice mesh invite shop --edge --expires 7d --client-hosts shop.example.com --users\n" +
			"   sluice mesh invite --client billing > billing.token",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "edge", Usage: "the site is an edge router", DisableDefaultText: true},
			&cli.BoolFlag{Name: "client", Usage: "admit an application, which gets a client certificate", DisableDefaultText: true},
			&cli.StringFlag{Name: "client-hosts", Usage: "approve `HOSTS` for the site's listener for clients: HOST[:PORT],..."},
			&cli.BoolFlag{Name: "users", Usage: "the edge site gets the password verifiers of the mesh's users", DisableDefaultText: true},
			&cli.StringFlag{Name: "expires", Value: "1h", Usage: "the token is valid for `DURATION`"},
			viaFlag(),
		},
	}, meshInvite)
}

func viaFlag() cli.Flag {
	return &cli.StringFlag{Name: "via", Usage: "reach the mesh at `ADDRESS` instead of the CA's site"}
}

func meshInvite(c *cli.Context, dir enroll.Dir, name string) error {
	i, err := newInvitation(c, name)
	if err != nil {
		return err
	}
	token, err := dir.InviteWith(i)
	if err != nil {
		return err
	}
	who := i.Role + " router"
	where := "at that site"
	if i.Role == enroll.Client {
		who = "client"
		where = "on its machine"
	}
	command.Notef(c, "This token admits the %s %s via %s, once, until %s.\nKeep it secret, and run \"sluice mesh join TOKEN\" %s.",
		who, name, token.Via, i.Expires.UTC().Format(time.RFC3339), where)
	noteSharedHosts(c, dir, name)
	if why := policyObjection(dir, i, token.Via.Host); why != "" {
		command.Notef(c, "warning: %s", why)
	}
	_, err = fmt.Fprintln(c.App.Writer, token.Encode())
	return err
}

func newInvitation(c *cli.Context, name string) (i enroll.Invitation, err error) {
	ttl, err := daysOrDuration(c, "expires")
	if err != nil {
		return i, err
	}
	i = enroll.Invitation{Name: name, Role: enroll.Interior, Expires: time.Now().Add(ttl), Users: c.Bool("users")}
	switch {
	case c.Bool("client") && (c.Bool("edge") || i.Users || c.IsSet("client-hosts")):
		return i, command.Usagef("--edge, --users and --client-hosts are for sites; remove them, or --client")
	case c.Bool("client"):
		i.Role = enroll.Client
		i.Via, err = clientVia(c)
		return i, err
	case c.Bool("edge"):
		i.Role = enroll.Edge
	case i.Users:
		return i, command.Usagef("--users needs --edge; an interior site always gets the mesh's users")
	}
	if i.ClientHosts, err = clientHostsFlag(c, enroll.DefaultClientPort); err != nil {
		return i, err
	}
	i.Via, err = addressFlag(c, "via")
	return i, err
}
