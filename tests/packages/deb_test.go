//go:build linux

package packages

import (
	"os"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// The package for Debian on a machine without Go: it starts, serves, is upgraded and goes.
func TestDebianPackage(t *testing.T) {
	old := one(t, released(t), "*.deb")
	next := one(t, packages(t, harness.Root(), "1.1.0", "deb"), "*.deb")
	m := debian(t)
	s := newManager(t, m)
	os.Remove(m.root + "/var/lib/man-db/auto-update") // an index of manual pages takes a minute
	install := func(deb string) {
		t.Helper()
		data, err := os.ReadFile(deb)
		must(t, err)
		must(t, os.WriteFile(m.root+"/tmp/sluice.deb", data, 0o644))
		m.must("dpkg -i /tmp/sluice.deb")
	}
	file := func(name string) string {
		data, _ := os.ReadFile(m.root + name)
		return string(data)
	}

	// The router runs after the installation, for this machine only.
	install(old)
	m.message("/usr/bin/sluice")
	for line := range strings.Lines(file("/proc/net/tcp") + file("/proc/net/tcp6")) {
		const listening, loopback = "0A", "0100007F:"
		if f := strings.Fields(line); f[3] == listening && !strings.HasPrefix(f[1], loopback) {
			t.Errorf("the router listens for other machines: %s", line)
		}
	}

	// The example with TLS works with a key that only root may read.
	certificates(t, m.root+"/etc/sluice/tls")
	m.must("echo secret | sluice users add /etc/sluice/users alice")
	m.must("cp /usr/share/doc/sluice/deploy/examples/tls.conf /etc/sluice/sluice.conf")
	m.must("systemctl reload sluice.service")
	secure := []string{"--url", "amqps://alice:secret@localhost:5681", "--cacert", "/etc/sluice/tls/ca.pem"}
	m.message("/usr/bin/sluice", secure...)

	// A reload fails if the file has a mistake, and the router goes on as before.
	conf := file("/etc/sluice/sluice.conf")
	must(t, os.WriteFile(m.root+"/etc/sluice/sluice.conf", []byte(strings.ReplaceAll(conf, "port: 5681", "port: many")), 0o644))
	if err := m.run("systemctl reload sluice.service"); err == nil || !strings.Contains(err.Error(), "sluice.conf:") {
		t.Errorf("a reload with a mistake: %v", err)
	}
	m.message("/usr/bin/sluice", secure...)
	must(t, os.WriteFile(m.root+"/etc/sluice/sluice.conf", []byte(conf), 0o644))

	// An upgrade keeps the configuration, and starts the router again in order.
	install(next)
	m.message("/usr/bin/sluice", secure...)
	m.must("sluice version | grep -F 'sluice 1.1.0 '")
	if file("/etc/sluice/sluice.conf") != conf {
		t.Error("the upgrade has changed the configuration")
	}
	if !s.logs("version=1.1.0") || !s.logs("Shut Down") {
		t.Error("the router did not start again in order")
	}

	// It stays as it was if it was stopped.
	m.must("systemctl stop sluice.service")
	install(next)
	if m.run("systemctl is-active sluice.service") == nil {
		t.Error("the upgrade has started a router that was stopped")
	}
	m.must("systemctl start sluice.service")

	// Removed, it runs no more, and its configuration stays; purged, nothing is left.
	m.must("dpkg --remove sluice")
	if m.run("systemctl is-active sluice.service") == nil {
		t.Error("the router runs without its package")
	}
	if file("/etc/sluice/sluice.conf") != conf {
		t.Error("the configuration has gone with the package")
	}
	m.must("dpkg --purge sluice")
	if left := m.run("! find /etc /usr /var/lib/systemd /var/log -xdev -name '*sluice*' | grep ."); left != nil {
		t.Errorf("something is left: %v", left)
	}
}
