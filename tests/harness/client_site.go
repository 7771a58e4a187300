package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness/home"
)

// A ClientSite is a mesh of one site that accepts clients as localhost and 127.0.0.1. The client billing has joined, and
// the user alice has the password "secret".
type ClientSite struct {
	*Binary
	Port int
	// Home is the working directory of the client billing, whose files are in the subdirectory sluice-mesh. Password is the
	// working directory of a client that logs in with a password. Its sluice-mesh has only the files that "sluice mesh ca"
	// exports.
	Home, Password string
}

// StartClientSite makes a ClientSite with the commands of the guide.
func StartClientSite(t testing.TB) *ClientSite {
	t.Helper()
	s := &ClientSite{Port: FreePort(t), Home: t.TempDir(), Password: t.TempDir()}
	site := t.TempDir()
	sluice := func(dir, format string, args ...any) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), Patience)
		defer cancel()
		var stderr strings.Builder
		cmd := exec.CommandContext(ctx, Path(t), strings.Fields(fmt.Sprintf(format, args...))...)
		cmd.Dir, cmd.Stderr = dir, &stderr
		cmd.Env = slices.Concat(os.Environ(), home.Env(dir), []string{"SLUICE_MESH_DIR=sluice-mesh", "SLUICE_CRASH_DIR=none"})
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v\n%s%s", cmd.Args, err, out, &stderr)
		}
		return string(out)
	}
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	sluice(site, "mesh init paris --address 127.0.0.1:%d --listen none --http none --client-hosts localhost,127.0.0.1 --client-listen 127.0.0.1:%d", FreePort(t), s.Port)
	conf, err := os.ReadFile(filepath.Join(site, "sluice-mesh", "sluice.conf"))
	check(err)
	s.Binary = Start(t, string(conf))
	sluice(s.Home, "mesh join %s", sluice(site, "mesh invite --client billing"))
	sluice(s.Home, "stat general --context billing")

	check(os.WriteFile(filepath.Join(site, "mesh.conf"), []byte("user {\n name: alice\n password: secret\n}\n"), 0o600))
	sluice(site, "mesh apply mesh.conf --yes")
	check(os.Mkdir(filepath.Join(s.Password, "sluice-mesh"), 0o700))
	for _, name := range []string{"ca.pem", "truststore.p12"} {
		sluice(s.Password, "mesh ca --dir %s sluice-mesh/%s", filepath.Join(site, "sluice-mesh"), name)
	}
	return s
}

// Example returns the code block in the given language from the guide's section on client certificates. It replaces the
// example's server with host and the site's port.
func (s *ClientSite) Example(language, host string) string {
	s.t.Helper()
	page, err := os.ReadFile(filepath.Join(Root(), "deploy/guide/clients.md"))
	_, text, _ := strings.Cut(string(page), "## Logging in with a certificate\n")
	_, text, _ = strings.Cut(text, "```"+language+"\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		s.t.Fatalf("clients.md has no %s block (%v)", language, err)
	}
	return strings.ReplaceAll(text, "paris.example.com:5671", fmt.Sprintf("%s:%d", host, s.Port))
}
