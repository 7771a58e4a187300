package meshcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
	"sluice/router/control/enroll"
)

func meshListCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:  "list",
		Usage: "list the sites and clients",
		Description: "The CA's site also lists invitations, the expiry of certificates, and which sites and clients\n" +
			"still have an old certificate.\n\n" +
			"Examples:\n" +
			"   sluice mesh list --json",
		Flags: command.ObjectFlags(),
	}, meshList)
}

func meshList(c *cli.Context, dir enroll.Dir, _ string) error {
	sites, rotating, err := dir.List()
	if err != nil {
		return err
	}
	if done, err := command.WriteValue(c, sites); done {
		return err
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "name\trole\tstate\taddress\texpires\tnotes")
	for _, s := range sites {
		expires := "-"
		if !s.Expires.IsZero() {
			expires = s.Expires.Format(time.RFC3339)
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", s.Name, render.Line(s.Role), render.Line(string(s.State)), cmp.Or(s.Address.String(), "-"),
			expires, render.Line(listingNotes(s)))
	}
	err = w.Flush()
	if rotating {
		command.Notef(c, "The CA's key is being rotated. End that with \"sluice mesh rotate --finish\" at the CA's site.")
	}
	return err
}

func listingNotes(s enroll.Listing) string {
	expired := s.State == "joined" && !s.Expires.IsZero() && time.Now().After(s.Expires)
	notes := []string{
		onlyIf(s.HoldsCA, "holds the CA"), onlyIf(s.OldCertificate, "old certificate"), onlyIf(s.Users, "gets users"),
		onlyIf(s.ClientHosts != nil, "clients at "+strings.Join(s.ClientHosts, ",")),
		onlyIf(expired, "certificate expired"),
	}
	return cmp.Or(strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), "; "), "-")
}
