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
			"old key. Connections stay open throughout, but an application that has not read the new files by\n" +
			"then cannot reconnect, so restart applications before --finish.\n\n" +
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
	command.Notef(c, "Copy the new %s to the clients that have no certificate of the mesh, such as those that log in with a password.", dir.Path(enroll.CAFile))
	command.Notef(c, "Then restart the applications that read their TLS files only once, as most do.")
	noteApplications(c, dir)
	command.Notef(c, "Then run \"sluice mesh rotate --finish\".")
	return nil
}

func finishRotation(c *cli.Context, dir enroll.Dir) error {
	left, err := dir.FinishRotation(c.Context, c.Bool("force"))
	if err != nil {
		return err
	}
	command.Notef(c, "The CA's old key is deleted. Each site stops trusting it as soon as it receives this change. Back up this directory again.")
	noteNames(c, "These sites catch up by themselves when they are online and can write their directory: %s.", left.Sites)
	noteNames(c, "These clients cannot connect until they run \"sluice mesh renew\": %s.", left.Clients)
	noteNames(c, "These invitations are void: %s.", left.Invitations)
	command.Notef(c, "An application that has not read the new files fails at its next reconnect; restart it now.")
	noteApplications(c, dir)
	return nil
}

// noteApplications lists the clients and users whose applications may still have the old CA in memory. It lists them all,
// because a router cannot see which CAs a client trusts.
func noteApplications(c *cli.Context, dir enroll.Dir) {
	all, _, _ := dir.List() // the command has just read the directory
	var clients []string
	for _, s := range all {
		if s.Role == enroll.Client && s.State == "joined" {
			clients = append(clients, s.Name)
		}
	}
	noteNames(c, "Check these clients (\"sluice mesh list\"): %s.", clients)
	if stored, err := dir.Documents(); err == nil && stored.Newest() != nil {
		noteNames(c, "Check these users, who need the new ca.pem (\"sluice mesh show\"): %s.", stored.Newest().Users)
	}
}

func noteNames(c *cli.Context, format string, names []string) {
	if len(names) > 0 {
		command.Notef(c, format, enroll.Names(names))
	}
}
