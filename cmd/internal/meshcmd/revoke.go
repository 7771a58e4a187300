package meshcmd

import (
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
)

func meshRevokeCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "revoke",
		Usage:     "exclude a site or client, or cancel an invitation",
		ArgsUsage: "NAME",
		Description: "Run it at the CA's site. Every router disconnects NAME. To retire the CA's own site, first use\n" +
			"\"sluice mesh move\". Without --force, the command refuses to revoke the oldest site while other\n" +
			"sites depend on it to reach the mesh.\n\n" +
			"Examples:\n" +
			"   sluice mesh revoke rome",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "force", Usage: "revoke the oldest site even if that cuts others off", DisableDefaultText: true}},
	}, meshRevoke)
}

func meshRevoke(c *cli.Context, dir enroll.Dir, name string) error {
	r, err := dir.Exclude(c.Context, name, c.Bool("force"))
	switch {
	case err != nil:
		return err
	case r.Invitation:
		command.Notef(c, "Revoked the invitation of %s.", name)
	case !r.Announced:
		command.Notef(c, "Revoked %s in this site's CRL. The other sites still admit it until this site's router runs and sends them the CRL.", name)
	case r.Unconfirmed != nil:
		command.Notef(c, "Revoked %s. These sites have not confirmed: %s. Until an offline site reaches another site, "+
			"it still admits the revoked site or client. A site that cannot write its directory forgets the revocation when it restarts.",
			name, enroll.Names(r.Unconfirmed))
	default:
		command.Notef(c, "Revoked %s.", name)
	}
	return nil
}
