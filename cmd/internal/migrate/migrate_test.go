package migrate

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"sluice/router/control/config"
)

const sasldb = "../../../router/control/auth/sasldb/testdata/small.sasldb"

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// The users of a sasldb come along, and can use the mechanisms that they could before.
func TestUsers(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for file modes")
	}
	dir := t.TempDir()
	db, err := filepath.Abs(sasldb)
	if err != nil {
		t.Fatal(err)
	}
	old := filepath.Join(dir, "qdrouterd.conf")
	write(t, filepath.Join(dir, "sasl2", "q.conf"), "sasldb_path: "+db+"\nmech_list: DIGEST-MD5 PLAIN\n")
	write(t, old, "router {\n  id: R\n  saslConfigPath: "+dir+"/sasl2\n  saslConfigName: q\n}\n"+
		"listener {\n  host: 127.0.0.1\n  port: 1\n  authenticatePeer: yes\n}\n"+
		"listener {\n  host: 127.0.0.1\n  port: 2\n  saslMechanisms: PLAIN ANONYMOUS\n}\n")
	was, problems := config.Load([]string{old}, config.Options{})
	if problems != nil {
		t.Fatal(problems)
	}
	to := filepath.Join(dir, "new")
	p, err := New(old, to)
	if err == nil {
		err = p.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(dir, "sasl2")); err != nil { // nothing there is needed any more
		t.Fatal(err)
	}
	now, problems := config.Load([]string{filepath.Join(to, ConfigName)}, config.Options{})
	if problems != nil || len(now.Warnings) > 0 {
		t.Fatal(problems, now.Warnings)
	}
	for i := range now.Listeners {
		if got, want := now.Listeners[i].UsersFile(), filepath.Join(to, "users"); got != want {
			t.Errorf("listener %d has the users of %s, want %s", i, got, want)
		}
		for _, mechanism := range []string{"PLAIN", "ANONYMOUS", "SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
			if got, want := now.Listeners[i].Allows(mechanism), was.Listeners[i].Allows(mechanism); got != want {
				t.Errorf("listener %d allows %s: %t, was %t", i, mechanism, got, want)
			}
		}
	}
	if users, err := os.Stat(filepath.Join(to, "users")); err != nil || users.Mode().Perm() != 0o600 {
		t.Errorf("the users file: %v, %v", users, err)
	}
}

// Files with one name in two folders get two names.
func TestFiles(t *testing.T) {
	dir := t.TempDir()
	old, to := filepath.Join(dir, "qdrouterd.conf"), filepath.Join(dir, "new")
	write(t, filepath.Join(dir, "a", "secret"), "one\n")
	write(t, filepath.Join(dir, "b", "secret"), "two\n")
	write(t, old, "connector {\n  host: h\n  port: 1\n  saslUsername: u\n  saslPassword: file:"+dir+"/a/secret # of a\n  role: route-container\n}\n"+
		"connector {\n  host: h\n  port: 2\n  saslUsername: u\n  saslPassword: file:"+dir+"/b/secret\n  role: route-container\n}\n")
	p, err := New(old, to)
	if err == nil {
		err = p.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
	now, problems := config.Load([]string{filepath.Join(to, ConfigName)}, config.Options{})
	if problems != nil {
		t.Fatal(problems)
	}
	for i, want := range []string{"one", "two"} {
		if got := now.Connectors[i].SASLPassword.Reveal(); got != want {
			t.Errorf("connector %d has the password %q, want %q", i, got, want)
		}
	}
	if !strings.Contains(p.Text, "saslPassword: file:"+to+"/secret # of a\n") {
		t.Errorf("the comment behind the value is gone:\n%s", p.Text)
	}
}

// Files that the systemd unit shows to the router stay where they are. A link there to somewhere else does not help.
func TestVisibleFiles(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for symbolic links")
	}
	dir := t.TempDir()
	system := filepath.Join(dir, "certs")
	defer func(was []string) { visible = was }(visible)
	visible = []string{system}
	write(t, filepath.Join(system, "ca.pem"), "x")
	write(t, filepath.Join(dir, "elsewhere"), "x")
	if err := os.Symlink(filepath.Join(dir, "elsewhere"), filepath.Join(system, "link.pem")); err != nil {
		t.Fatal(err)
	}
	p := &Plan{dir: filepath.Join(dir, "new")}
	for name, want := range map[string]string{"ca.pem": "", "link.pem": filepath.Join(dir, "new", "link.pem")} {
		if to, err := p.copied(filepath.Join(system, name), map[string]string{}); to != want || err != nil {
			t.Errorf("%s would be copied to %q, %v; want %q", name, to, err, want)
		}
	}
}

// The vhosts of a policyDir come along, with their folder.
func TestPolicyDir(t *testing.T) {
	dir := t.TempDir()
	old, to := filepath.Join(dir, "qdrouterd.conf"), filepath.Join(dir, "new")
	write(t, filepath.Join(dir, "rules", "a.json"), `[["vhost", {"hostname": "a", "groups": {"$default": {"remoteHosts": "*"}}}]]`)
	write(t, old, "policy {\n  enableVhostPolicy: yes\n  policyDir: "+dir+"/rules\n}\n")
	p, err := New(old, to)
	if err == nil {
		err = p.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
	now, problems := config.Load([]string{filepath.Join(to, ConfigName)}, config.Options{})
	if problems != nil || len(now.Vhosts) != 1 || now.Policy.Dir != filepath.Join(to, "policy") {
		t.Errorf("%v, %+v", problems, now)
	}
}

// If one file cannot be written, none is left behind.
func TestNothingHalfDone(t *testing.T) {
	dir := t.TempDir()
	old, to := filepath.Join(dir, "qdrouterd.conf"), filepath.Join(dir, "new")
	write(t, old, "router {\n  id: R\n}\n")
	p, err := New(old, to)
	if err != nil {
		t.Fatal(err)
	}
	p.Files = append(p.Files, File{Path: filepath.Join(to, ConfigName, "x")}) // a folder that cannot be
	if err := p.Write(); err == nil {
		t.Error("no error")
	}
	if _, err := os.Stat(filepath.Join(to, ConfigName)); !os.IsNotExist(err) {
		t.Errorf("the configuration is there: %v", err)
	}
}

func TestRepairedValueKeepsItsComment(t *testing.T) {
	for _, value := range []string{"GSSAPI ANONYMOUS", `"GSSAPI ANONYMOUS"`} {
		p := &Plan{file: "x.conf"}
		p.read(p.file, "listener {\n  saslMechanisms: "+value+"  # why\n}\n")
		p.repair()
		if got := p.text.String(); !strings.Contains(got, "\n  saslMechanisms: ANONYMOUS  # why\n") {
			t.Errorf("%s becomes\n%s", value, got)
		}
	}
}

// What a file is made into needs no more changes, and no text of a file ends the program.
func FuzzRepair(f *testing.F) {
	for _, s := range []string{
		"router {\n  id: A\n  id: B\n  workerThreads: 2\n}\n",
		"address {\n  prefix: a\n}\naddress {\n  prefix: a\n}\nconsole {\n  proxy: {\n  x: }\n  }\n}\n",
		"listener {\r\n  addr: ::1\r\n  trustedCerts: \"{\" # {\r\n  saslMechanisms: GSSAPI PLAIN # both\r\n}\r\n",
		"vhost {\n  hostname: h\n  groups: { \"g\": {\n \"users\": \"*\", \"remoteHosts\": \"*\" } }\n}\ntcpListener {\n}\n",
	} {
		f.Add(s)
	}
	repaired := func(s string) *Plan {
		p := &Plan{file: "x.conf"}
		p.read(p.file, s)
		p.repair()
		return p
	}
	f.Fuzz(func(t *testing.T, s string) {
		once := repaired(s)
		if again := repaired(once.text.String()); again.text.String() != once.text.String() {
			t.Errorf("%q becomes\n%s\nand then\n%s", s, once.text, again.text)
		}
	})
}
