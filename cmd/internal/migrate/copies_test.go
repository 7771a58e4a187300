package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/router/control/config"
)

// plannedIn returns a plan for a configuration in the current directory. The files that it names need no valid content.
func plannedIn(t *testing.T, conf string, files ...string) (p *Plan, relative func(string) string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("compares Unix paths")
	}
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range files {
		write(t, name, name)
	}
	p = &Plan{file: "old.conf", dir: filepath.Join(dir, "new"), text: newText(conf), Config: new(config.Config)}
	if err := p.takeOver(); err != nil {
		t.Fatal(err)
	}
	return p, strings.NewReplacer(dir+"/", "").Replace
}

func TestWhichFilesAreCopied(t *testing.T) {
	const renewal = "Make sure that whatever renews certificates and keys also copies them to new: sluice reads only these copies."
	for _, c := range []struct {
		conf  string
		files []string
		want  []string
	}{
		{
			"sslProfile {\ncertFile: a/tls.pem\nprivateKeyFile: a/tls.pem\ncaCertFile: b/tls.pem\npassword: file:a/sluice.conf\n}",
			[]string{"a/tls.pem", "b/tls.pem", "a/sluice.conf"},
			[]string{
				"certFile: new/a-tls.pem", "privateKeyFile: new/a-tls.pem", "caCertFile: new/tls.pem", "password: file:new/a-sluice.conf",
				"b/tls.pem to new/tls.pem", "a/tls.pem to new/a-tls.pem", "a/sluice.conf to new/a-sluice.conf", renewal,
			},
		},
		{
			"listener {\nsaslUsersFile: u\n}\nconnector {\nsaslPassword: file:p\n}\nproxyProfile {\npassword: p\n}",
			[]string{"u", "p"},
			[]string{"saslUsersFile: new/u", "saslPassword: file:new/p", "password: p", "u to new/u", "p to new/p"},
		},
		{
			"sslProfile {\ncaCertFile: a/ca\ncrlFile: b/ca\n}",
			[]string{"a/ca/0123abcd.0", "a/ca/README", "b/ca/0123abcd.r0"},
			[]string{"caCertFile: new/ca", "crlFile: new/ca-2", "a/ca/0123abcd.0 to new/ca/0123abcd.0", "b/ca/0123abcd.r0 to new/ca-2/0123abcd.r0", renewal},
		},
		{"policy {\npolicyDir: v\n}", []string{"v/a.json", "v/a.json.bak"}, []string{"policyDir: new/policy", "v/a.json to new/policy/a.json"}},
		{"policy {\npolicyDir: \"\"\n}\nsslProfile {\ncertFile: \"\"\n}", nil, []string{"policyDir: ", "certFile: "}},
	} {
		p, relative := plannedIn(t, c.conf, c.files...)
		var got []string
		for _, s := range config.Sections(p.name(), p.text.String()) {
			for _, name := range []string{"certFile", "privateKeyFile", "caCertFile", "crlFile", "password", "saslUsersFile", "saslPassword", "policyDir"} {
				if set := s.Get(name); set != nil {
					got = append(got, relative(name+": "+set.Value))
				}
			}
		}
		for i, f := range p.Files {
			if got = append(got, relative(p.Read[i]+" to "+f.Path)); string(f.data) != relative(p.Read[i]) {
				t.Errorf("%s has the content of %s", f.Path, f.data)
			}
		}
		for _, first := range p.First {
			got = append(got, relative(first))
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s\n(-want +got):\n%s", c.conf, diff)
		}
	}
}

func TestInvalidResultLeavesNothingBehind(t *testing.T) {
	p, relative := plannedIn(t, "policy {\npolicyDir: v\n}\naddress {\nprefix: a\npriority: high\n}", "v/a.json")
	p.Files[0].data = []byte("[[\"listener\", {}]]")
	p.Files = append(p.Files, File{Path: filepath.Join(p.dir, ConfigName), data: []byte(p.text.String()), mode: 0o600})
	got := relative(fmt.Sprint(p.Write()))
	for _, want := range []string{"the new configuration would not be valid, so nothing was written; correct the old one:\n", "\nold.conf:6:11: error: priority ", "\nnew/policy/a.json:1:"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
	if left, err := os.ReadDir(p.dir); len(left) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
