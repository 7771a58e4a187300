package main

import (
	"bytes"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/deploy"
)

// successfulOutput returns the output of a command that needs no router.
func successfulOutput(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if status := sluice(append([]string{"sluice"}, args...), &stdout, &stderr); status != command.ExitOK || stderr.Len() > 0 {
		t.Errorf("%q: exit status %d, %s", args, status, &stderr)
	}
	return stdout.String()
}

func TestVersionFromBuildInfo(t *testing.T) {
	checkout := []debug.BuildSetting{{Key: "vcs.time", Value: "2030-01-02T03:04:05+02:00"}, {Key: "vcs.revision", Value: "0123456789abcdef"}}
	const commit = "+20300102010405.0123456789ab"
	for _, c := range []struct {
		module   string
		settings []debug.BuildSetting
		want     string
	}{
		{"(devel)", checkout, release},
		{"v90.2.3", checkout, "90.2.3"},
		{"v90.2.3+dirty", checkout, "90.2.3" + commit + ".changed"},
		{"v90.2.4-0.20300102010405-0123456789ab", checkout, "90.2.3" + commit},
		{"v90.2.4-0.20300102010405-0123456789ab", nil, "90.2.3"},
		{"v90.2.3-rc.1.0.20300102010405-0123456789ab", checkout, "90.2.3-rc.1" + commit},
		{"v0.0.0-20300102010405-0123456789ab", checkout, release + commit},
		{"v0.1.0", checkout, release + commit},
	} {
		if got := versionOf(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings}); got != c.want {
			t.Errorf("%s: got %s, want %s", c.module, got, c.want)
		}
	}
}

func TestVersionFromTheLinker(t *testing.T) {
	defer func(old string) { version = old }(version)
	version = "v1.2.3"
	text := fmt.Sprintf("sluice 1.2.3 (%s %s/%s)\n", runtime.Version(), runtime.GOOS, runtime.GOARCH)
	for line, want := range map[string]string{
		"version":        text,
		"--version":      text,
		"version --json": fmt.Sprintf(`{"arch":%q,"go":%q,"os":%q,"version":"1.2.3"}`+"\n", runtime.GOARCH, runtime.Version(), runtime.GOOS),
	} {
		if got := successfulOutput(t, strings.Fields(line)...); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestManualPagesOfACommandTree(t *testing.T) {
	app := &cli.App{Usage: "a router", Description: "Routes.", Commands: []*cli.Command{
		{Name: "secret", Hidden: true},
		{
			Name: "mesh", Usage: "manage a mesh", ArgsUsage: "VERB", Description: "First.\n\nExamples:\n   .a -b\nBetween.\n   c",
			Subcommands: []*cli.Command{{Name: "init", Usage: "begin", Description: "Begins.", Flags: append(command.ConnectFlags(),
				&cli.IntFlag{Name: "n", Value: 3, Usage: "use `N` (default: all)"}, &cli.BoolFlag{Name: "old", Hidden: true})}},
		},
	}}
	got := map[string]string{}
	for _, p := range manual(app) {
		got[p.name] = strings.ReplaceAll(p.about+"\n"+p.body.String(), "\n", "|")
	}
	for _, part := range []string{
		"|.SH LISTENER|.PP|", "|.SH GROUPS OF A VHOST|", `|.TP|\fBmode: standalone | interior | edge`, " Default: standalone.|", `|\fBid: string\fR|`,
		`|.SH SEE ALSO|.PP|sluice(1), sluice\-check(1)|`,
	} {
		if !strings.Contains(got["sluice.conf.5"], part) {
			t.Errorf("sluice.conf(5) lacks %q", part)
		}
	}
	if strings.Contains(got["sluice.conf.5"], ".SH CONNECTION|") {
		t.Error("sluice.conf(5) describes connections, which no file can have")
	}
	delete(got, "sluice.conf.5")
	const help = `.TP|\fB\-\-help, \-h\fR|show help|`
	want := map[string]string{
		"sluice.1": `a router|.SH SYNOPSIS|.PP|sluice COMMAND [OPTION]... [ARGUMENT]...|.SH COMMANDS|.TP|\fBsluice\-mesh(1)\fR|manage a mesh|` +
			`.TP|\fBsluice\-mesh\-init(1)\fR|begin|.SH DESCRIPTION|.PP|Routes.|.SH SEE ALSO|.PP|sluice.conf(5)|`,
		"sluice-mesh.1": `manage a mesh|.SH SYNOPSIS|.PP|sluice mesh [OPTION]... VERB|.SH DESCRIPTION|.PP|First.|` +
			`.PP|Examples:|.RS 4|.nf|\&.a \-b|.fi|.RE|Between.|.RS 4|.nf|c|.fi|.RE|.SH SUBCOMMANDS|.TP|\fBsluice\-mesh\-init(1)\fR|begin|` +
			`.SH OPTIONS|` + help + `.SH SEE ALSO|.PP|sluice(1), sluice.conf(5)|`,
		"sluice-mesh-init.1": `begin|.SH SYNOPSIS|.PP|sluice mesh init [OPTION]...|.SH DESCRIPTION|.PP|Begins.|` +
			`.SH OPTIONS|.TP|\fB\-n N\fR|use N (default: all)|` + help +
			`.PP|The options for connecting, such as \-\-url and \-\-user, are explained in sluice\-options(1).|` +
			`.SH SEE ALSO|.PP|sluice(1), sluice\-options(1), sluice.conf(5)|`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestOutputOfDocumentationCommands(t *testing.T) {
	first := deploy.Chapters()[0]
	for line, want := range map[string]string{
		"guide":                     fmt.Sprintf("WORD...\".\n\n%s\n%-24s %s\n", strings.ToUpper(first.Part), first.Name, first.Title),
		"guide kubernetes":          deploy.Guide("kubernetes"),
		"guide kubernetes --search": deploy.Search("kubernetes") + "\nShow a chapter with `sluice guide NAME`.\n",
		"completion bash":           "complete -o default -F _sluice sluice\n",
		"options":                   "--cacert FILE",
		"mesh --help":               "\nSUBCOMMANDS:\n   init",
		"mesh init --help":          "NAME:\n   sluice mesh init - ",
		"manual":                    "sluice.1\nsluice-run.1\n",
		"manual sluice.conf.5":      `.TH SLUICE.CONF 5 "" "sluice `,
	} {
		if got := successfulOutput(t, strings.Fields(line)...); !strings.Contains(got, want) {
			t.Errorf("%s: got %.300q, want it to contain %.300q", line, got, want)
		}
	}
	if list := successfulOutput(t, "guide"); strings.Count(list, "\n"+strings.ToUpper(first.Part)+"\n") != 1 {
		t.Errorf("the heading of a part is repeated:\n%s", list)
	}
}
