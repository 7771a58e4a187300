package tooling

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/tests/harness"
)

func TestScriptsLeaveInstalledSoftwareAlone(t *testing.T) {
	destructive := regexp.MustCompile(`\b(apt|apt-get|dpkg|dnf|yum|brew|pip3?|npm|micromamba)\b.*\s(--)?(remove|purge|auto-?remove|uninstall|(dist-|full-)?upgrade|reinstall)\b` +
		`|dpkg-reconfigure|update-alternatives|policy-rc\.d|systemctl|\brm\s+(-\S+\s+)*"?(/|~|\$HOME)`)
	privileged := regexp.MustCompile(`\b(sudo|apt|apt-get)\s`)
	for _, name := range sourceFiles(t) {
		text := read(t, filepath.Join(harness.Root(), name))
		isScript := name == "Makefile" || strings.HasPrefix(text, "#!")
		// The scripts in sluice's own packages manage sluice's own service.
		if !isScript || strings.HasPrefix(name, "deploy/packages/scripts/") {
			continue
		}
		for line := range strings.Lines(text) {
			if strings.HasPrefix(strings.TrimSpace(line), "#") {
				continue
			}
			if destructive.MatchString(line) || name != ".ci/deps" && privileged.MatchString(line) {
				t.Errorf("%s changes the host: %s", name, line)
			}
		}
	}
}

func TestCleanStaysInsideTheCheckout(t *testing.T) {
	plain := regexp.MustCompile(`^[\w./-]+$`)
	for line := range strings.Lines(newWorkspace(t, "Makefile").run("make", "--dry-run", "clean")) {
		paths, ok := strings.CutPrefix(line, "rm -rf ")
		if !ok {
			t.Fatalf("make clean runs %s", line)
		}
		for path := range strings.FieldsSeq(paths) {
			if !plain.MatchString(path) || !filepath.IsLocal(path) {
				t.Errorf("make clean removes %s", path)
			}
		}
	}
}

func TestTestTargetsInstallNothing(t *testing.T) {
	w := newWorkspace(t, "Makefile")
	out := w.run("make", "--dry-run", "GO=true", "test-all")
	wantOutput(t, out, "./tests/mesh", "./tests/brokers")
	if found := regexp.MustCompile(`\.ci/|install|npm|mamba`).FindString(strings.ReplaceAll(out, w.dir, "")); found != "" {
		t.Errorf("make test-all uses %s:\n%s", found, out)
	}
}

// fakeHost returns a workspace whose PATH has only basic utilities and stub
// package managers. libsasl2-modules is installed, and apt proposes the plan.
func fakeHost(t *testing.T, plan string) *workspace {
	w := newWorkspace(t, "Makefile", ".ci/deps", ".ci/js/package-lock.json",
		"tests/interop/rhea/package-lock.json", "tests/brokers/azure/package-lock.json", "tests/java/pom.xml",
		"deploy/examples/spring-artemis/pom.xml")
	for name, script := range map[string]string{
		"apt-get":    `if [ "$1" = --simulate ]; then echo "$PLAN"; else echo "ran apt-get $*"; fi`,
		"dpkg-query": `case "$*" in *libsasl2-modules) echo installed ;; esac`,
		"dpkg-deb":   "",
		"go":         `case $1 in env) echo "$RELEASE" ;; install) echo "built a linter with $RELEASE"; mkdir -p "$GOBIN" ;; esac`,
		"micromamba": `echo "ran micromamba"; while [ "$1" != --prefix ]; do shift; done; mkdir -p "$2"`,
		"mvn":        "",
		"npm":        "mkdir node_modules",
		"sudo":       `"$@"`,
	} {
		w.write("path/"+name, "#!/bin/sh\n"+script+"\n")
	}
	for name := range strings.FieldsSeq("awk bash cmp cp dirname env grep id ln mkdir rm touch") {
		must(t, os.Symlink(harness.Tool(t, name), w.path("path/"+name)))
	}
	w.env = []string{"PATH=" + w.path("path"), "PLAN=" + plan, "RELEASE=go1.26.1"}
	return w
}

var aptInstall = regexp.MustCompile(`ran apt-get .* install .*`)

func TestDepsAnnouncesAndInstallsOnlyWhatIsMissing(t *testing.T) {
	out := fakeHost(t, "Inst rpm (4.18 Debian [amd64])\nConf rpm (4.18 Debian [amd64])").run("make", "test-deps")
	announcement, _, _ := strings.Cut(out, "ran ")
	wantOutput(t, announcement, "rabbitmq-server=4.2", "openjdk=25", "kubernetes-helm", "prometheus", "rhea", "chromium", "tests/java/pom.xml", "spring-artemis/pom.xml")
	install := aptInstall.FindString(out)
	wantOutput(t, install, "--no-upgrade", "--no-remove", "python3-qpid-proton", "chromium")
	if regexp.MustCompile(`libsasl2|rabbitmq|prometheus`).MatchString(install) {
		t.Errorf("an installed package or a system service is requested: %s", install)
	}
}

func TestDepsForCILeavesOutReleaseTools(t *testing.T) {
	out := fakeHost(t, "").run("make", "ci-deps")
	wantOutput(t, out, "rabbitmq-server=4.2", "rhea", "python3-qpid-proton", "tests/java/pom.xml", "gcc")
	if found := regexp.MustCompile(`chromium|helm|prometheus|rabbitmq3`).FindString(out); found != "" {
		t.Errorf("CI installs %s:\n%s", found, out)
	}
}

func TestDepsBuildsALinterForEachGo(t *testing.T) {
	w := fakeHost(t, "")
	for i, step := range []struct {
		release string
		builds  bool
	}{{"go1.26.1", true}, {"go1.26.1", false}, {"go1.27.1", true}, {"go1.26.1", false}} {
		out := w.run("env", "RELEASE="+step.release, "bash", ".ci/deps", "lint")
		if strings.Contains(out, "built a linter with "+step.release) != step.builds {
			t.Errorf("run %d with %s: want a build: %v\n%s", i+1, step.release, step.builds, out)
		}
	}
}

func TestDepsRefusesToChangeInstalledPackages(t *testing.T) {
	for name, plan := range map[string]string{
		"upgrade":   "Inst libnss3 [3.87] (3.88 Debian [amd64])",
		"remove":    "Remv libnss3 [3.87]",
		"configure": "Conf libnss3 (3.87 Debian [amd64])",
	} {
		t.Run(name, func(t *testing.T) {
			out, err := fakeHost(t, plan).try("make", "test-deps")
			if err == nil || aptInstall.MatchString(out) {
				t.Errorf("the installation went ahead:\n%s", out)
			}
			wantOutput(t, out, "would change installed packages: libnss3")
		})
	}
}
