package tooling

import (
	"os"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// Installed from a clone or a source archive, sluice knows its version and
// carries a message after the source is gone. tests/packages covers the binary archive.
func TestInstall(t *testing.T) {
	git := harness.Tool(t, "git")
	origin := newWorkspace(t, sourceFiles(t)...)
	origin.env = append(origin.env, "GIT_CONFIG_GLOBAL="+os.DevNull)
	origin.run(git, "init")
	origin.run(git, "add", ".")
	origin.run(git, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "Release")
	commit := strings.TrimSpace(origin.run(git, "rev-parse", "--short=12", "HEAD"))

	w := newWorkspace(t)
	w.run(git, "clone", "file://"+origin.dir, "src/clone")
	// -buildvcs=auto is the default, but GOFLAGS may have turned it off.
	w.run("env", "GOBIN="+w.path("untagged"), "go", "-C", "src/clone", "install", "-buildvcs=auto", "./cmd/sluice")
	w.run(git, "-C", "src/clone", "update-ref", "refs/tags/v1.2.3", "HEAD")
	w.run("env", "GOBIN="+w.path("tagged"), "go", "-C", "src/clone", "install", "-buildvcs=auto", "./cmd/sluice")
	w.run("make", "-C", "src/clone", "install", "DESTDIR="+w.path("staged"), "PREFIX="+w.path("prefix"))

	origin.run(git, "archive", "--prefix=src/export/", "--output="+w.path("source.tar"), "HEAD")
	w.run("tar", "-xf", "source.tar")
	w.run("make", "-C", "src/export", "install", "DESTDIR=", "PREFIX="+w.path("my prefix"), "VERSION=v1.2.4")
	must(t, os.RemoveAll(w.path("src")))

	for _, c := range []struct{ name, dir, version string }{
		{"go install at a commit", "untagged", commit},
		{"go install at a tag", "tagged", "sluice 1.2.3 "},
		{"make install from a clone", "staged" + w.path("prefix/bin"), "sluice 1.2.3 "},
		{"make install from an archive", "my prefix/bin", "sluice 1.2.4 "},
	} {
		t.Run(c.name, func(t *testing.T) {
			sluice, client := w.path(c.dir+"/sluice"), newWorkspace(t)
			wantOutput(t, client.run(sluice, "version"), c.version)
			t.Setenv("SLUICE_BIN", sluice)
			url := harness.Start(t, harness.Loopback).URL()
			wantOutput(t, client.run(sluice, "bench", "--count", "10", "--url", url), "moved 10 messages")
		})
	}
}
