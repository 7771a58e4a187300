package main

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"sluice/tests/harness/slow"
)

// make and the packages take the version from a script, and a plain go build from the go command.
func TestVersionIsTheSameHoweverBuilt(t *testing.T) {
	slow.Test(t)
	needShell(t)
	git, err := exec.LookPath("git")
	if err != nil {
		slow.Missing(t, "git")
	}
	script, err := filepath.Abs("../../deploy/version.sh")
	noError(t, err)
	dir := t.TempDir()
	program := filepath.Join(t.TempDir(), "program")
	run := func(name string, args ...string) string {
		t.Helper()
		cmd := exec.Command(name, args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GOWORK=off", "TZ=Asia/Tokyo", "GIT_COMMITTER_DATE=2030-01-02T03:04:05+02:00")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	commit := func() {
		run(git, "add", ".")
		run(git, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--allow-empty", "-m", "Change")
	}
	write("go.mod", "module sluice\n\ngo 1.26\n")
	write("main.go", "package main\n\nfunc main() {}\n")
	if got := run("sh", script); got != release {
		t.Errorf("outside a checkout, the script prints %s", got)
	}
	run(git, "init")
	for _, step := range []struct {
		change func()
		want   string
	}{
		{commit, release + "+20300102010405.COMMIT"},
		{func() { run(git, "tag", "v0.3.0") }, release + "+20300102010405.COMMIT"},
		{func() { run(git, "tag", "v0.9.0") }, release + "+20300102010405.COMMIT"}, // as text, it would come last
		{func() { run(git, "tag", "v"+release) }, release},
		{func() { run(git, "tag", "v0.99.0"); run(git, "tag", "v0.100.0") }, "0.100.0"},
		{func() { run(git, "tag", "v1.2.3-rc.1"); commit() }, "1.2.3-rc.1+20300102010405.COMMIT"},
		{func() { run(git, "tag", "v1.2.3") }, "1.2.3"},
		{func() { write("new", "") }, "1.2.3+20300102010405.COMMIT.changed"},
		{commit, "1.2.3+20300102010405.COMMIT"},
	} {
		step.change()
		want := strings.Replace(step.want, "COMMIT", run(git, "rev-parse", "HEAD")[:12], 1)
		if got := run("sh", script); got != want {
			t.Errorf("the script prints %s, want %s", got, want)
		}
		run("go", "build", "-buildvcs=true", "-o", program)
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			t.Fatal(err)
		}
		if got := versionOf(info); got != want {
			t.Errorf("go build gives %s, want %s", got, want)
		}
	}
}

func TestVersionWithoutACheckout(t *testing.T) {
	for module, want := range map[string]string{
		"(devel)":                              release,
		"v0.0.0-20300102010405-0123456789ab":   release,
		"v0.3.1-0.20300102010405-0123456789ab": release,
		"v" + release + "-rc.1":                release + "-rc.1",
		"v0.9.0":                               release,
		"v0.9.1-0.20300102010405-0123456789ab": release,
		"v0.100.0":                             "0.100.0",
	} {
		if got := versionOf(&debug.BuildInfo{Main: debug.Module{Version: module}}); got != want {
			t.Errorf("module version %s gives %s, want %s", module, got, want)
		}
	}
}

func TestChartAndGuideNameTheRelease(t *testing.T) {
	for file, want := range map[string]string{
		"kubernetes/sluice/Chart.yaml": "\nversion: " + release,
		"guide/upgrades.md":            "\n| " + strings.TrimSuffix(release, ".0") + " |",
	} {
		text, err := os.ReadFile("../../deploy/" + file)
		noError(t, err)
		if !strings.Contains(string(text), want) {
			t.Errorf("deploy/%s lacks %q", file, want)
		}
	}
}
