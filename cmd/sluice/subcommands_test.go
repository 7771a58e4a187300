package main

import (
	"strings"
	"testing"

	"sluice/cmd/internal/command"
)

func TestSubcommandLines(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"mesh", command.ExitUsage, "needs a subcommand: init"},
		{"mesh --dir DIR", command.ExitUsage, "needs a subcommand"},
		{"mesh --dir DIR invit x --edge", command.ExitUsage, "did you mean invite"},
		{"mesh --dir=DIR --colour", command.ExitUsage, "unknown option --colour"},
		{"complete -- mesh --output j", command.ExitOK, "json\t"},
		{"mesh --help", command.ExitOK, "SUBCOMMANDS:"},
		{"mesh help", command.ExitOK, "SUBCOMMANDS:"},
		{"help mesh", command.ExitOK, "SUBCOMMANDS:"},
		{"mesh invite --help", command.ExitOK, "sluice mesh invite [OPTION]... NAME"},
		{"mesh --dir DIR -h invite", command.ExitOK, "--expires"},
		{"mesh help invite", command.ExitOK, "--expires"},
		{"help mesh invite", command.ExitOK, "--expires"},
		{"mesh invite", command.ExitUsage, `use "sluice mesh invite NAME"`},
		{"mesh list x", command.ExitUsage, "wrong number"},
		{"mesh list --edge", command.ExitUsage, `--edge does not apply to "sluice mesh list"`},
		{"mesh list --colour", command.ExitUsage, `see "sluice mesh list --help"`},
		{"mesh invite x --expire 1h", command.ExitUsage, "did you mean --expires"},
		{"mesh invite x --expires", command.ExitUsage, "needs a value"},
		// Options may stand before the subcommand, and their values may look like one.
		{"mesh --address list --dir DIR init help", command.ExitOK, "Site help holds its CA, and accepts other sites at list:55671"},
		{"mesh --edge --dir=DIR invite init", command.ExitOK, "edge router init"},
		{"mesh -ojson -dir DIR -- list", command.ExitOK, `"name":"init"`},
		{"complete -- mesh inv", command.ExitOK, "invite\t"},
		{"complete -- mesh --dir DIR inv", command.ExitOK, "invite\t"},
		{"complete -- mesh invite x --ex", command.ExitOK, "--expires\t"},
		{"manual sluice-mesh.1", command.ExitOK, `sluice\-mesh\-join(1)`},
		{"manual sluice-mesh-join.1", command.ExitOK, `\-\-proxy`},
	} {
		args := []string{"sluice"}
		for word := range strings.FieldsSeq(c.line) {
			args = append(args, strings.ReplaceAll(word, "DIR", dir))
		}
		var out strings.Builder
		if status := sluice(args, &out, &out); status != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: status %d, %q; want %d, %q", c.line, status, out.String(), c.status, c.want)
		}
	}
}
