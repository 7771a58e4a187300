package deploy

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"sluice/tests/harness/slow"
)

// An upgrade would replace the packaged configuration if it changed, or stop to ask about it. The post-install scripts
// recognize it by its hash, and adapt it on a new installation only.
func TestPackagedConfigurationIsUnchanged(t *testing.T) {
	conf, err := os.ReadFile("packages/sluice.conf")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"deb-postinstall", "rpm-postinstall"} {
		script, err := os.ReadFile("packages/scripts/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(script), fmt.Sprintf("%x  /etc/sluice/sluice.conf", sha256.Sum256(conf))) {
			t.Errorf("%s does not recognize packages/sluice.conf; leave that file as it is, and edit new installations in the script", name)
		}
	}
}

func TestNewInstallationsGetLargeFramesIfMemoryAllows(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the scripts need GNU sed and sha256sum")
	}
	for _, tool := range []string{"sh", "sed", "sha256sum"} {
		if _, err := exec.LookPath(tool); err != nil {
			slow.Missing(t, tool)
		}
	}
	for _, c := range []struct {
		script, arguments string
		kilobytes         int
		want              bool
	}{
		{"deb-postinstall", "configure", 4_000_000, true},
		{"deb-postinstall", "configure", 2_000_000, false},
		{"deb-postinstall", "configure 0.7.0", 4_000_000, false},
		{"rpm-postinstall", "1", 4_000_000, true},
		{"rpm-postinstall", "1", 2_000_000, false},
		{"rpm-postinstall", "2", 4_000_000, false},
	} {
		conf := editedConfiguration(t, c.script, c.arguments, c.kilobytes)
		if got := strings.Contains(conf, "port: amqp\n    maxFrameSize: 65536\n"); got != c.want {
			t.Errorf("%+v gives this configuration:\n%s", c, conf)
		}
	}
}

// editedConfiguration runs the first step of a post-install script on a copy of the packaged configuration, as on a machine
// with the given RAM, and returns the result. It leaves out the later steps, which start the service.
func editedConfiguration(t *testing.T, name, arguments string, kilobytes int) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	confFile := filepath.Join(dir, "sluice.conf")
	memoryFile := filepath.Join(dir, "meminfo")
	conf, err := os.ReadFile("packages/sluice.conf")
	check(err)
	check(os.WriteFile(confFile, conf, 0o600))
	check(os.WriteFile(memoryFile, fmt.Appendf(nil, "MemTotal: %d kB\n", kilobytes), 0o600))
	script, err := os.ReadFile("packages/scripts/" + name)
	check(err)
	step, _, _ := strings.Cut(string(script), "\nfi\n")
	step = strings.NewReplacer("/etc/sluice/sluice.conf", confFile, "/proc/meminfo", memoryFile).Replace(step + "\nfi\n")
	check(exec.Command("sh", append([]string{"-c", step, name}, strings.Fields(arguments)...)...).Run())
	conf, err = os.ReadFile(confFile)
	check(err)
	return string(conf)
}
