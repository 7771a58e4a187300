package meshcmd

import (
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
)

func meshRotateCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:  "rotate",
		Usage: "replace the CA's key",
		Description: "Run it at the CA's site. It starts an overlap, in which both keys are trusted, and sites fetch new\n" +
			"certificates. Clients run \"sluice mesh renew\", or get the new ca.pem. --finish ends the trust in the\n" +
			"old key. Connections stay open throughout.\n\n" +
			"Examples:\n" +
			"   sluice mesh rotate\n" +
			"   sluice mesh rotate --finish",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "finish", Usage: "end the overlap", DisableDefaultText: true},
			&cli.BoolFlag{Name: "force", Usage: "finish although some sites or clients have no new certificate", DisableDefaultText: true},
		},
	}, meshRotate)
}

func meshRotate(c *cli.Context, dir enroll.Dir, _ string) error {
	if c.Bool("finish") {
		return finishRotation(c, dir)
	}
	if c.Bool("force") {
		return command.Usagef("--force needs --finish")
	}
	pending, err := dir.StartRotation(c.Context)
	if err != nil {
		return err
	}
	command.Notef(c, "The mesh trusts the CA's old and new key. Back up this directory again.")
	noteNames(c, "These sites fetch a new certificate when they reach this site's router: %s.", pending.Sites)
	noteNames(c, "These clients must run \"sluice mesh renew\": %s.", pending.Clients)
	command.Notef(c, "Give %s to the clients that only have a copy of it. Then run \"sluice mesh rotate --finish\".", dir.Path(enroll.CAFile))
	return nil
}

func finishRotation(c *cli.Context, dir enroll.Dir) error {
	left, err := dir.FinishRotation(c.Context, c.Bool("force"))
	if err != nil {
		return err
	}
	command.Notef(c, "The CA's old key is deleted, and no site that has heard of this trusts it. Back up this directory again.")
	noteNames(c, "These sites catch up by themselves when they are online, unless they run an older sluice: %s.", left.Sites)
	noteNames(c, "These clients cannot connect until they run \"sluice mesh renew\": %s.", left.Clients)
	noteNames(c, "These invitations are void: %s.", left.Invitations)
	return nil
}

func noteNames(c *cli.Context, format string, names []string) {
	if len(names) > 0 {
		command.Notef(c, format, enroll.Names(names))
	}
}
