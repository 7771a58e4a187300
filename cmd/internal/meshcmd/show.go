package meshcmd

import (
	"encoding/json"
	"fmt"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

func meshShowCommand() *cli.Command {
	return meshSubcommand(&cli.Command{
		Name:  "show",
		Usage: "print the mesh's configuration",
		Description: "Prints the newest version that this site has, without passwords. The router need not run.\n" +
			"\"sluice mesh apply\" accepts the output in every format, and its users then keep their passwords.\n\n" +
			"Examples:\n" +
			"   sluice mesh show > mesh.conf\n" +
			"   sluice mesh show -o yaml > mesh.yaml      # the sections are under \"configuration\"",
		Flags: command.ObjectFlags(),
	}, meshShow)
}

// A showReport is the JSON or YAML output of "mesh show".
type showReport struct {
	Version  int64  `json:"version"` // 0: the mesh has no configuration
	Previous int64  `json:"previous,omitempty"`
	Applied  int64  `json:"applied"` // the version that this site's router last applied
	Text     string `json:"text"`    // in the .conf syntax

	Configuration json.RawMessage `json:"configuration"` // the same, as a list of sections
}

func meshShow(c *cli.Context, dir enroll.Dir, _ string) error {
	if _, err := dir.Certificate(); err != nil {
		return err
	}
	stored, err := dir.Documents()
	if err != nil {
		return err
	}
	r := showReport{Applied: stored.Applied()}
	heading := "# This site has no mesh configuration. Create one with \"sluice mesh apply FILE\".\n"
	r.Configuration = new(config.Mesh).JSON()
	if d := stored.Newest(); d != nil {
		m, err := config.DecodeMesh(d)
		if err != nil {
			return err
		}
		r.Version, r.Previous, r.Text = d.Version, d.Previous, m.Text()
		r.Configuration = m.JSON()
		heading = fmt.Sprintf("# Version %d of the mesh configuration.\n", d.Version) + onlyIf(r.Text != "", "\n")
	}
	if done, err := command.WriteValue(c, r); done {
		return err
	}
	if r.Applied != r.Version {
		command.Notef(c, "This site's router has not put this version in force; if it runs, see \"sluice stat problems\".")
	}
	_, err = fmt.Fprint(c.App.Writer, heading+r.Text)
	return err
}
