package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"sluice/cmd/internal/client"
	"sluice/tests/harness/slow"
)

func TestRulesMatchEitherSubjectSpelling(t *testing.T) {
	cert := writeSelfSignedAs(t, t.TempDir(), "Müller")
	for user, want := range map[string]bool{`CN=M\C3\BCller`: true, "CN=Müller": true, "CN=Muller": false} {
		r := serveRouter(t, yamlConfig(t, `
sslProfile: {name: p, certFile: %[1]s, caCertFile: %[1]s}
listener: [{%[2]s}, {http: true, %[2]s}]
policy: {enableVhostPolicy: true}
vhost: {hostname: $default, groups: {g: {users: '%s', remoteHosts: '*', targets: '*'}}}`,
			cert, "host: 127.0.0.1, port: 0, sslProfile: p, authenticatePeer: true, saslMechanisms: EXTERNAL", user))
		if got := dialMetrics(t, r, cert)(); got != want {
			t.Errorf("%s: metrics readable: %v", user, got)
		}
		for _, url := range tlsURLs(r) {
			if _, _, err := openSession(t, client.Options{URL: url, CACert: cert, Cert: cert, Key: cert, SASL: "external"}); (err == nil) != want {
				t.Errorf("%s at %s: %v", user, url, err)
			}
		}
	}
}

func TestUsersChangeWithoutReload(t *testing.T) {
	slow.Test(t)
	users := filepath.Join(t.TempDir(), "users")
	noError(t, os.WriteFile(users, []byte("old:{plain}secret\n"), 0o600))
	const listener = "listener: {name: a, host: 127.0.0.1, port: 0, authenticatePeer: true, saslUsersFile: %s, maxSessions: %d}"
	r := serveRouter(t, yamlConfig(t, listener, users, 10))
	_, err := r.Reload(yamlConfig(t, listener, users, 20)) // the watch must outlive the first listener
	noError(t, err)
	logsIn := func(user string) bool {
		_, _, err := openSession(t, client.Options{URL: "amqp://" + r.Addrs()[0].String(), SASL: "plain", User: user, Password: "secret"})
		return err == nil
	}
	noError(t, os.WriteFile(users, []byte("new:{plain}secret\n"), 0o600))
	for start := time.Now(); logsIn("old"); time.Sleep(100 * time.Millisecond) {
		if time.Since(start) > 30*time.Second {
			t.Fatal("the removed user still logs in")
		}
	}
	if !logsIn("new") {
		t.Error("the added user cannot log in")
	}
}
