package main

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/tests/harness/home"
)

// Each example in a command's help succeeds, or gets as far as connecting.
func TestExamplesOfEveryCommand(t *testing.T) {
	commandtest.StartSignalHandling()
	root := exampleFiles(t)
	for name, c := range allCommands(newApp(io.Discard, io.Discard)) {
		t.Run(name, func(t *testing.T) {
			_, examples, _ := strings.Cut(c.Description, "Examples:")
			found := 0
			for line := range strings.Lines(examples) {
				for _, words := range commandsOf(line) {
					if words[0] != "sluice" || !strings.HasPrefix(line, "   ") {
						continue
					}
					found++
					check := func(t *testing.T) {
						if err := runExample(t, root, words); err != nil {
							t.Errorf("%s: %v", strings.TrimSpace(line), err)
						}
					}
					if words[1] != "mesh" {
						check(t)
						continue
					}
					now := time.Now()
					synctest.Test(t, func(t *testing.T) { // it may wait for the site's router
						time.Sleep(time.Until(now))
						check(t)
					})
				}
			}
			if found == 0 {
				t.Error("the help has no examples")
			}
		})
	}
}

// runExample runs a command line whose absolute paths begin at root. Its context has ended, so it connects to nothing.
func runExample(t *testing.T, root string, words []string) error {
	for i, word := range words {
		if strings.HasPrefix(word, "/") {
			words[i] = filepath.Join(root, word)
		}
	}
	switch {
	case words[1] == "run":
		words = append(words, "--check")
	case words[1] == "mesh" && words[2] == "init": // it overwrites no site
		words = append(words, "--dir", t.TempDir())
	case words[1] == "migrate" && slices.Contains(words, "--to"): // it overwrites no configuration
		words[slices.Index(words, "--to")+1] = t.TempDir()
	}
	stdin, err := os.Open(filepath.Join(root, "stdin"))
	noError(t, err)
	defer func(original *os.File) {
		os.Stdin = original
		_ = stdin.Close() // the command may have closed it
	}(os.Stdin)
	os.Stdin = stdin
	ctx, cancel := context.WithCancel(client.WithDialer(t.Context(), func(string) (net.Conn, error) { return nil, errors.New("no network") }))
	cancel()
	app := newApp(io.Discard, io.Discard)
	if err = app.RunContext(ctx, flagsFirst(app, words)); err == nil {
		return nil
	}
	status := command.StatusOf(err)
	connecting := status == command.ExitConnection || strings.HasPrefix(err.Error(), "interrupted")
	needsOtherSites := words[1] == "mesh" && words[2] != "init" && status != command.ExitUsage
	if connecting || needsOtherSites {
		return nil
	}
	return err
}

// exampleFiles creates the files, the site and the variables that the examples name, and changes to their directory.
func exampleFiles(t *testing.T) (root string) {
	read := func(path ...string) string {
		data, err := os.ReadFile(filepath.Join(path...))
		noError(t, err)
		return string(data)
	}
	sasldb := read("../../router/control/auth/sasldb/testdata/small.gdbm")
	home.New(t)
	root = t.TempDir()
	t.Chdir(root)
	t.Setenv("PW", "secret")
	t.Setenv("PASSWORD", "secret")
	t.Setenv(command.MeshDirVariable, filepath.Join(root, "site"))
	if status := sluice(strings.Fields("sluice mesh init paris --address 127.0.0.1"), io.Discard, io.Discard); status != command.ExitOK {
		t.Fatalf("mesh init exits with %d", status)
	}
	const listener, address = "listener {\n host: 127.0.0.1\n port: 0\n}\n", "address: {prefix: q}\n"
	for name, text := range map[string]string{
		"etc/qpid-dispatch/qdrouterd.conf": listener, "etc/sluice/sluice.conf": listener, "base.conf": listener, "router.conf": listener,
		"site.yaml": address, "mesh.yaml": address, "mesh.conf": "address {\n prefix: q\n}\n", "var/lib/qdrouterd/qdrouterd.sasldb": sasldb,
		"ca.pem": read("site/ca.pem"), "me.pem": read("site/site.pem"), "me.key": read("site/site.key"), "alice.txt": "secret",
		"order.xml": "<order/>", "order.json": "{}", "query.json": "{}", "failed.jsonl": "", "stdin": `{"type": "address", "prefix": "q"}`,
	} {
		noError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		noError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	return root
}
