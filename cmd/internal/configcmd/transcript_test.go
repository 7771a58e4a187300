package configcmd

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/config"
	"sluice/tests/harness/home"
)

var update = flag.Bool("update", false, "rewrite golden files")

// golden compares text with a file under testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

// runCommand returns what a command prints: stdout, then stderr with "! " before each line, then the exit status if it fails.
func runCommand(t *testing.T, line string) string {
	t.Helper()
	name, args, _ := strings.Cut(line, " ")
	cmd := map[string]func() *cli.Command{"check": Check, "context": Context, "explain": Explain, "users": Users, "migrate": Migrate}[name]()
	action := cmd.Action
	c := commandtest.Parse(t, cmd, args)
	err := action(c)
	text := fmt.Sprint(c.App.Writer)
	for line := range strings.Lines(fmt.Sprint(c.App.ErrWriter)) {
		text += strings.TrimRight("! "+line, " \n") + "\n"
	}
	if err != nil {
		text += "exit " + commandtest.ExitOf(err) + "\n"
	}
	return text
}

var (
	transcriptFile    = regexp.MustCompile(`(?m)^\$ cat > (\S+)\n((?:[^$\n].*\n)*)`)
	transcriptCommand = regexp.MustCompile(`(?m)^\$ (?:sluice (.*)|cat > .*\n(?:[^$\n].*\n)*)`)
)

// A transcript in testdata writes files with "$ cat > FILE", and shows the output of each "$ sluice COMMAND".
func TestTranscripts(t *testing.T) {
	sasldb, err := os.ReadFile("../../../router/control/auth/sasldb/testdata/small.sasldb")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"check.txt", "access.txt", "context.txt", "users.txt", "explain.txt"} {
		script, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		t.Run(name, func(t *testing.T) {
			home.New(t)
			dir := t.TempDir()
			t.Chdir(dir)
			for _, f := range append(transcriptFile.FindAllStringSubmatch(string(script), -1), []string{"", "sasldb", string(sasldb)}) {
				if err := os.WriteFile(f[1], []byte(f[2]), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for _, step := range transcriptCommand.FindAllStringSubmatch(string(script), -1) {
				if got.WriteString(step[0]); step[1] != "" {
					got.WriteString("\n" + strings.ReplaceAll(runCommand(t, step[1]), dir+string(filepath.Separator), "DIR/"))
				}
			}
		})
		golden(t, name, got.String())
	}
}

func TestExplainListsSectionsOfFilesFirst(t *testing.T) {
	inFiles, shown, _ := strings.Cut(runCommand(t, "explain"), "\nNot in the configuration, but shown by \"sluice manage\":\n")
	if !strings.Contains(inFiles, "\n   listener ") || !strings.Contains(shown, "   connection ") || strings.Contains(shown, "Not in the configuration") {
		t.Errorf("in files:\n%s\nshown:\n%s", inFiles, shown)
	}
	if strings.Contains(inFiles, "\n   console ") {
		t.Errorf("a section without effect is listed:\n%s", inFiles)
	}
}

func TestImportPrintsAUsersFile(t *testing.T) {
	got := runCommand(t, "users import ../../../router/control/auth/sasldb/testdata/small.sasldb")
	if !regexp.MustCompile(`^:.*\n(\S+:SCRAM-SHA-256\$\S+ SCRAM-SHA-512\$\S+ SCRAM-SHA-1\$\S+\n)+$`).MatchString(got) {
		t.Errorf("got %s", got)
	}
}

// These configurations name certificates, so the summary is made without reading their files.
func TestSummaryOfTunnels(t *testing.T) {
	cfg, _ := load(t, `
sslProfile: [{name: a, certFile: c}, {name: b}]
proxyProfile: {name: p, host: proxy, port: 3128}
listener: {host: h, sslProfile: a, saslUsersFile: u, websocketTunnel: true}
connector: {host: h, sslProfile: a, websocket: true, websocketPath: /amqp, tunnelSslProfile: b, proxyProfile: p}`)
	want := checkReport{
		OK: true, Router: "R", Problems: config.Problems{},
		Listeners:  []string{`h:5672: AMQP, TLS (sslProfile "a"), WebSocket tunnels, login required, sessionBytes 4Mi, linkBytes 1Mi`},
		Connectors: []string{`h:5672: AMQP, TLS (sslProfile "a"), WebSocket /amqp, TLS inside it (sslProfile "b"), through proxyProfile "p"`},
	}
	if diff := cmp.Diff(want, newCheckReport(cfg, nil)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestSectionsThatAffectLogins(t *testing.T) {
	for section, want := range map[string]bool{"policy": true, "vhost": true, "listener": true, "sslProfile": true, "address": false, "connector": false} {
		if got := affectsLogins(config.Change{Section: section}); got != want {
			t.Errorf("%s: got %v", section, got)
		}
	}
}

func TestNoteOnThePasswordOfAKey(t *testing.T) {
	running, _ := load(t, "sslProfile: [{name: a}, {name: b}]\nproxyProfile: {name: old, host: h, port: 1, username: u}")
	file, _ := load(t, "sslProfile: [{name: b, password: x}, {name: a}, {name: new, password: x}]\nproxyProfile: {name: new, host: h, port: 1}")
	var notes strings.Builder
	lines := uncompared(running, file, &notes)
	if want := "note: the password of sslProfile \"b\" cannot be compared; if it has changed, the router replaces the profile\n"; notes.String() != want || lines != nil {
		t.Errorf("got %q and %v", &notes, lines)
	}
}
