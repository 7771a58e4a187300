//go:build linux

package packages

import (
	"os"
	"os/exec"
	"testing"

	"sluice/tests/harness"
)

// The package for Red Hat and its relatives. Their presets say whether a service starts by itself,
// so the installation does not start it.
func TestRPM(t *testing.T) {
	if _, err := exec.LookPath("rpm"); err != nil {
		harness.Missing(t, "rpm")
	}
	old := one(t, released(t), "*.rpm")
	next := one(t, packages(t, harness.Root(), "1.1.0", "rpm"), "*.rpm")
	m := debian(t)
	s := newManager(t, m)
	// Debian's rpm does not know what is installed here.
	rpm := func(options, file string) {
		t.Helper()
		data, err := os.ReadFile(file)
		must(t, err)
		must(t, os.WriteFile(m.root+"/tmp/sluice.rpm", data, 0o644))
		m.must("rpm --dbpath /tmp/rpm --nodeps " + options + " /tmp/sluice.rpm")
	}
	rpm("--install", old)
	if m.run("systemctl is-active sluice.service") == nil {
		t.Error("the installation has started the router")
	}
	m.must("systemctl start sluice.service")
	m.message("/usr/bin/sluice")

	// An upgrade starts it again, and keeps the configuration.
	m.must("echo '# mine' >> /etc/sluice/sluice.conf")
	rpm("--upgrade", next)
	m.message("/usr/bin/sluice")
	m.must("sluice version | grep -F 'sluice 1.1.0 '")
	m.must("grep '# mine' /etc/sluice/sluice.conf")
	if !s.logs("version=1.1.0") {
		t.Error("the router did not start again")
	}

	m.must("rpm --dbpath /tmp/rpm --erase sluice")
	if m.run("systemctl is-active sluice.service") == nil {
		t.Error("the router runs without its package")
	}
}
