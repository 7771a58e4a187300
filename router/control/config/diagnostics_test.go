package config

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/router/control/enroll"
)

// describeProblem returns a problem with its class and its repair, unless it is a plain error or warning.
func describeProblem(p Problem) string {
	text := p.String()
	if class := p.Class(); class != Fatal && class != Doubtful {
		text += " [" + class.String() + "]"
	}
	if r := p.Repair; r != nil {
		text += " [" + strings.TrimSpace(fmt.Sprintf("repair at %d:%d %s", r.Pos.Line, r.Pos.Column, strings.TrimSpace(r.Rename+r.Value+" "+r.Why))) + "]"
	}
	return text
}

// inDirectoryWith changes to a new directory with the given files. It returns a function that removes the directory from a text.
func inDirectoryWith(t *testing.T, files map[string]string) (relative func(string) string) {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return strings.NewReplacer(dir+string(filepath.Separator), "", `policies\`, "policies/", `sasl\`, "sasl/").Replace
}

// A case in testdata/diagnostics begins with "== FILE MODE: TITLE". The text of the file follows, without a final line break,
// and then all its problems, each after "> ". The mode says how the file is loaded: "here" reads the files that it names,
// "elsewhere" and "part" set these Options, and "mesh" loads it for "sluice mesh apply".
var diagnosticsCase = regexp.MustCompile(`(?m)^== (\S+) (\w+): .*\n((?:[^=>\n].*\n)+)(?:> .*\n)*`)

func TestDiagnostics(t *testing.T) {
	const key = "SCRAM-SHA-1$4096:c2FsdA==$AAAAAAAAAAAAAAAAAAAAAAAAAAA=:AAAAAAAAAAAAAAAAAAAAAAAAAAA="
	for _, name := range []string{"sections", "security", "policy", "syntax"} {
		name = "diagnostics/" + name + ".txt"
		cases, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		t.Run(name, func(t *testing.T) {
			relative := inDirectoryWith(t, map[string]string{
				"plain": "word\n", "two-lines": "a\nb\n", "one-user": "ann:" + key + "\n", "bad-users": "ann\n",
				"users":           "ann:" + key + "\nbob:" + key + "\ncy:" + key + "\n",
				"policies/a.json": `[["vhost", {"hostname": "a", "maxConnections": "many"}], ["listener", {}], ["zzzzzz", {}]]`,
				"sasl/ldap.conf":  "auxprop_plugin: ldapdb\nmech_list: PLAIN GSSAPI CRAM-MD5\n",
			})
			for _, c := range diagnosticsCase.FindAllStringSubmatch(string(cases), -1) {
				file, mode, text := c[1], c[2], strings.TrimSuffix(c[3], "\n")
				cfg, problems := LoadText(file, text, Options{ID: "R", Elsewhere: mode != "here", Part: mode == "part"})
				if mode == "mesh" {
					_, _, problems = readMeshText(file, text)
				} else if cfg != nil {
					problems = cfg.Warnings
				}
				title, _, _ := strings.Cut(c[0], "\n")
				got.WriteString(title + "\n" + text + "\n")
				for _, p := range problems {
					got.WriteString("> " + relative(describeProblem(p)) + "\n")
				}
			}
		})
		golden(t, name, got.String())
	}
}

// Problems follow the order of the command line, although the router section is checked first.
func TestProblemsAreInTheOrderOfTheFiles(t *testing.T) {
	inDirectoryWith(t, map[string]string{
		"z.yaml": "\n\naddress: {prefix: a, priority: high}\n", "a.yaml": "router: {mode: far}\n", "long.conf": strings.Repeat("#", maxFileSize+1),
	})
	_, problems := Load([]string{"long.conf", "z.yaml", "a.yaml"}, Options{Elsewhere: true})
	want := `long.conf: error: configuration file must not be longer than 4Mi
z.yaml:3:32: error: priority must be an integer from 0 to 9, but is "high"
a.yaml:1:16: error: mode must be standalone, interior or edge, but is "far"`
	if diff := cmp.Diff(want, problems.Error()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestErrorsAreCutOff(t *testing.T) {
	_, problems := LoadText("a.conf", strings.Repeat("} ", 1100), Options{Elsewhere: true})
	if len(problems) != 1001 || problems[1000].Text != "there are too many errors; the rest are not shown" {
		t.Errorf("%d problems, the last of which is %v", len(problems), problems[len(problems)-1])
	}
}

func TestProblemsByClass(t *testing.T) {
	var got []string
	Problems{
		{Text: "a", Warning: true, Repair: new(Repair)}, {Text: "b"}, {Text: "c", Warning: true, Differs: true, Repair: new(Repair)}, {Text: "d"},
	}.ByClass(func(c Class, list Problems) {
		got = append(got, c.String())
		for _, p := range list {
			got = append(got, p.Text)
		}
	})
	if diff := cmp.Diff([]string{"Must be corrected", "b", "d", "Differs from Qpid Dispatch", "c", "Harmless", "a"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestWithholdKeepsOnlyPositionAndSeverity(t *testing.T) {
	pos := Position{"a.conf", 2, 3}
	got := Withhold(Problems{{Pos: pos, Text: "secret", Suggestion: "secret"}, {Pos: pos, Warning: true, Text: "secret"}})
	if want := "a.conf:2:3: error: " + withheldText + "\na.conf:2:3: warning: " + withheldText; got.Error() != want {
		t.Errorf("got %v", got)
	}
}

func TestMeshOmissionsThatWidenAccess(t *testing.T) {
	const (
		on     = "policy: {enableVhostPolicy: true, defaultVhost: a}\n"
		vhosts = "vhost: [{hostname: a}, {hostname: b, aliases: c}]\n"
		onlyA  = "vhost: [{hostname: a}]\n"
		closed = "address: [{prefix: x, distribution: unavailable}]\n"
		opened = `the unavailable address "x/#"`
	)
	omitted := regexp.MustCompile(`^the new version omits (.*?), which would`)
	for _, c := range []struct{ before, after, want string }{
		{on + vhosts, on + vhosts, ""},
		{vhosts, onlyA, ""},
		{on + vhosts, vhosts, "enableVhostPolicy"},
		{on + vhosts, "policy: {defaultVhost: a}\n" + vhosts, "enableVhostPolicy"},
		{on + vhosts, "policy: {enableVhostPolicy: false, defaultVhost: a}\n" + onlyA, ""},
		{on + vhosts, on + onlyA, `vhost "b"`},
		{on + vhosts, on + "vhost: [{hostname: a}, {hostname: b}]", `the alias "c"`},
		{on + vhosts, on + "vhost: [{hostname: b, aliases: c}]", ""}, // no default vhost remains
		{on + vhosts, "policy: {enableVhostPolicy: true, defaultVhost: b}\n" + vhosts, ""},
		{on + onlyA, "policy: {enableVhostPolicy: true}\nvhost: [{hostname: a}, {hostname: $default}]", "defaultVhost"},
		{"policy: {enableVhostPolicy: true}\nvhost: [{hostname: $default}]", "policy: {enableVhostPolicy: true}\nvhost: [{hostname: $default}]", ""},
		{"policy: {enableVhostPolicy: true, enableVhostNamePatterns: true}\n" + onlyA, on + onlyA, "enableVhostNamePatterns"},
		{"policy: {enableVhostPolicy: true, enableVhostNamePatterns: true}\n" + vhosts, "policy: {enableVhostPolicy: true, enableVhostNamePatterns: true}\n" + onlyA, `vhost "b"`},
		{closed, closed, ""},
		{closed, "address: [{prefix: x, distribution: balanced}]", ""},
		{closed, "address: [{prefix: x}, {prefix: y, distribution: unavailable}]", opened},
		{closed, onlyA, opened},
		{"address: [{prefix: x, distribution: closest}]", onlyA, ""},
	} {
		got := ""
		if err := received(t, "m.yaml", c.after).CheckOmissions(received(t, "m.yaml", c.before)); err != nil {
			got = err.Error()
			if m := omitted.FindStringSubmatch(got); m != nil {
				got = m[1]
			}
		}
		if got != c.want {
			t.Errorf("from\n%s\nto\n%s\ngot %q, want %q", c.before, c.after, got, c.want)
		}
	}
}

const shownMesh = `
user: [{name: ann}]
exchange: [{site: rome, address: x, name: ex}]
linkRoute: [{direction: in, prefix: q, connection: broker}, {direction: out, prefix: q}]
policy: {enableVhostPolicy: true}
vhost: [{groups: {g: {users: [ann, "<b>"], remoteHosts: "*", maxSenders: 2}}, maxConnections: 5, aliases: "b, c", hostname: a}]
`

func TestMeshAsShown(t *testing.T) {
	m := received(t, "m.yaml", shownMesh)
	golden(t, "mesh.conf.golden", m.Text())
	want := map[string]map[string]string{
		"exchange ex":                {"name": "ex", "address": "x", "site": "rome"},
		"linkRoute q/# in to broker": {"prefix": "q", "direction": "in", "connection": "broker"},
		"linkRoute q/# out":          {"prefix": "q", "direction": "out"},
		"policy":                     {"enableVhostPolicy": "yes"},
		"vhost a": {
			"hostname": "a", "aliases": "b, c", "maxConnections": "5", "groups.g.users": "ann, <b>", "groups.g.remoteHosts": "*", "groups.g.maxSenders": "2",
		},
	}
	if diff := cmp.Diff(want, m.Settings()); diff != "" {
		t.Errorf("settings (-want +got):\n%s", diff)
	}
	if got := fmt.Sprintf("%q %q %q", m.UserNames(), m.ExchangeSites(), m.RouteConnections()); got != `["ann"] ["rome"] ["broker"]` {
		t.Errorf("users, sites and connections: %s", got)
	}

	// Each form that "sluice mesh show" prints can be applied again, under any file name.
	inDirectoryWith(t, map[string]string{
		"conf.yaml": m.Text(), "list.json": string(m.JSON()), "object.json": `{"version": 3, "text": "", "configuration": ` + string(m.JSON()) + `, "adress": {}}`,
		"shown.json": `{"version": 3, "previous": 2, "applied": true, "configuration": ` + string(m.JSON()) + "}",
	})
	for _, file := range []string{"conf.yaml", "list.json", "shown.json"} {
		if again, _, problems := LoadMesh(file, []string{"rome"}); !m.Equal(again) {
			t.Errorf("%s gives another configuration: %v", file, problems)
		}
	}
	_, _, problems := LoadMesh("object.json", []string{"rome"})
	for _, want := range []string{"text has no effect", `there is no section "adress"`} {
		if !strings.Contains(problems.Error(), want) {
			t.Errorf("%v lacks %q", problems, want)
		}
	}
}

func TestMeshEqual(t *testing.T) {
	a, later, otherPassword := received(t, "a.yaml", shownMesh), received(t, "b.yaml", "\n"+shownMesh), received(t, "a.yaml", shownMesh)
	later.Version, otherPassword.Verifiers = 7, []byte("ann:x")
	none, err := DecodeMesh((*enroll.Document)(nil))
	if err != nil {
		t.Fatal(err)
	}
	got := []bool{a.Equal(later), none.Equal(nil), a.Equal(otherPassword), a.Equal(received(t, "a.yaml", "user: [{name: ann}]")), a.Equal(none), none.Equal(a)}
	if diff := cmp.Diff([]bool{true, true, false, false, false, false}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The first file with a user section is the mesh's, in whichever syntax it is written.
func TestLoadWithMeshAddsTheMeshToTheSite(t *testing.T) {
	inDirectoryWith(t, map[string]string{
		"site.yaml": "router: {id: rome}\naddress: {prefix: own}\n", "mesh.yaml": "user {\nname: ann\n}\naddress {\nprefix: shared\n}\n",
		"clash.yaml": "address: {prefix: shared, waypoint: true}\n",
	})
	c, problems := LoadWithMesh([]string{"mesh.yaml", "site.yaml"}, Options{Elsewhere: true})
	if c == nil {
		t.Fatal(problems)
	}
	if got := fmt.Sprint(Changes(&Config{Router: c.Router, Policy: c.Policy}, c), c.Mesh.UserNames()); got != "[address own/#: added address shared/#: added] [ann]" {
		t.Errorf("got %s", got)
	}
	for file, want := range map[string]string{"mesh.yaml": "a user section belongs in", "clash.yaml": "matches the same addresses"} {
		if _, problems := LoadWithMesh([]string{"mesh.yaml", file}, Options{Elsewhere: true}); !strings.Contains(problems.Error(), want) {
			t.Errorf("with %s: %v", file, problems)
		}
	}
}
