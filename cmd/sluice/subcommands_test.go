package main

import (
	"io"
	"strings"
	"testing"
)

func TestSubcommandLines(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"mesh", exitUsage, "needs a subcommand: init"},
		{"mesh --dir DIR", exitUsage, "needs a subcommand"},
		{"mesh --dir DIR invit x --edge", exitUsage, "did you mean invite"},
		{"mesh --dir=DIR --colour", exitUsage, "unknown option --colour"},
		{"complete -- mesh --output j", exitOK, "json\t"},
		{"mesh --help", exitOK, "SUBCOMMANDS:"},
		{"mesh help", exitOK, "SUBCOMMANDS:"},
		{"help mesh", exitOK, "SUBCOMMANDS:"},
		{"mesh invite --help", exitOK, "sluice mesh invite [OPTION]... NAME"},
		{"mesh --dir DIR -h invite", exitOK, "--expires"},
		{"mesh help invite", exitOK, "--expires"},
		{"help mesh invite", exitOK, "--expires"},
		{"mesh invite", exitUsage, `use "sluice mesh invite NAME"`},
		{"mesh list x", exitUsage, "wrong number"},
		{"mesh list --edge", exitUsage, `--edge does not apply to "sluice mesh list"`},
		{"mesh list --colour", exitUsage, `see "sluice mesh list --help"`},
		{"mesh invite x --expire 1h", exitUsage, "did you mean --expires"},
		{"mesh invite x --expires", exitUsage, "needs a value"},
		// Options may stand before the subcommand, and their values may look like one.
		{"mesh --address list --dir DIR init help", exitOK, "Site help holds its CA, and accepts other sites at list:55671"},
		{"mesh --edge --dir=DIR invite init", exitOK, "edge router init"},
		{"mesh -ojson -dir DIR -- list", exitOK, `"name":"init"`},
		{"complete -- mesh inv", exitOK, "invite\t"},
		{"complete -- mesh --dir DIR inv", exitOK, "invite\t"},
		{"complete -- mesh invite x --ex", exitOK, "--expires\t"},
		{"manual sluice-mesh.1", exitOK, `sluice\-mesh\-join(1)`},
		{"manual sluice-mesh-join.1", exitOK, `\-\-proxy`},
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

func TestEveryCommandHasExamples(t *testing.T) {
	for name, c := range allCommands(newApp(io.Discard, io.Discard)) {
		if !strings.Contains(c.Description, "Examples:") || !strings.Contains(c.Description, "sluice ") {
			t.Errorf("the help of %s has no examples", name)
		}
	}
}
