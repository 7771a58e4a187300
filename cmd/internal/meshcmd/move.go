package meshcmd

import (
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
	"sluice/router/control/files"
)

func meshMoveCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "move",
		Usage:     "hand the CA to another site",
		ArgsUsage: "NAME",
		Description: "Run it at the CA's site, while its router and that of NAME run. NAME is an interior site with an\n" +
			"address. The key is encrypted for that site, and deleted here.\n\n" +
			"Examples:\n" +
			"   sluice mesh move rome",
	}, meshMove)
}

func meshMove(c *cli.Context, dir enroll.Dir, name string) error {
	confirmed, err := dir.Move(c.Context, name)
	switch {
	case err != nil:
		return err
	case confirmed:
		command.Notef(c, "Site %s holds the CA. Run the CA's commands there, and back up its directory.", name)
	default:
		command.Notef(c, "Site %s has the CA's files, but has not confirmed. It takes over when it hears from this site's router, so keep that running.", name)
	}
	return nil
}

func meshRestoreCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:      "restore",
		Usage:     "take over a lost CA from its backup",
		ArgsUsage: "BACKUP",
		Description: "Run it at an interior site with an address. BACKUP is a copy of the directory of the site that held\n" +
			"the CA, and is only read. If that site comes back, it gives up the CA. To bring back the lost site\n" +
			"itself, just copy the backup to its place and start the router.\n\n" +
			"Examples:\n" +
			"   sluice mesh restore /mnt/backup/sluice-mesh",
	}, meshRestore)
}

func meshRestore(c *cli.Context, dir enroll.Dir, backup string) error {
	former, err := dir.Restore(c.Context, enroll.Dir(files.Whole(backup)))
	if err != nil {
		return err
	}
	command.Notef(c, "This site holds the CA. Its router tells the others. Invitations from after the backup are lost.")
	if own, err := dir.Certificate(); err == nil && own.Subject.CommonName != former {
		command.Notef(c, "If site %s is gone for good, run \"sluice mesh revoke %[1]s\". If others may have its files, also \"sluice mesh rotate\".", former)
	}
	return nil
}
