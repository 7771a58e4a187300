package main

import (
	"cmp"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/render"
	"sluice/router/control/enroll"
)

func meshListCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:  "list",
		Usage: "list the sites",
		Description: "The CA's site also lists invitations, and when certificates expire.\n\n" +
			"Examples:\n" +
			"   sluice mesh list --json",
		Flags: objectFlags(),
	}, meshList)
}

func meshList(c *cli.Context, dir enroll.Dir, _ string) error {
	sites, err := dir.Sites()
	if err != nil {
		return err
	}
	if done, err := writeValue(c, sites); done {
		return err
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "name\trole\tstate\taddress\texpires")
	for _, s := range sites {
		expires := "-"
		if !s.Expires.IsZero() {
			expires = s.Expires.Format(time.RFC3339)
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", s.Name, render.Line(s.Role), render.Line(string(s.State)), cmp.Or(s.Address.String(), "-"), expires)
	}
	return w.Flush()
}
