//go:build linux

package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
)

// The image stores jobs in /var/lib/sluice only if that is a volume, although its user could write to the directory anyway.
func TestImageStoresJobsOnlyOnAVolume(t *testing.T) {
	const (
		plain  = "router: {id: shop}\nlistener: [{host: 127.0.0.1, port: 5672}]\n"
		stored = plain + "address: [{prefix: jobs, workQueue: true, acceptWhen: stored}]\n"
	)
	m := bare(t)
	image := m.unpackImage()
	if len(image.Volumes) > 0 {
		t.Errorf("the image has the anonymous volumes %v, which the next container would not get", image.Volumes)
	}
	user, group, _ := strings.Cut(image.User, ":")
	sluice, directory, volume := image.Entrypoint[0], m.root+"/var/lib/sluice", filepath.Join(t.TempDir(), "volume")
	must(t, exec.Command("cp", "-a", directory, volume).Run()) // as Docker fills a new named volume
	must(t, os.Mkdir(m.root+"/proc", 0o755))
	withVolume := `mount --bind "$VOLUME" var/lib/sluice`
	// container returns a router's process in a mount namespace of its own, in which the shell command mount has run.
	container := func(configuration, mount string) *exec.Cmd {
		must(t, os.WriteFile(m.root+"/etc/sluice/sluice.yaml", []byte(configuration), 0o644))
		cmd := exec.Command("unshare", slices.Concat(
			[]string{"--mount", "sh", "-ec", "mount -t proc proc proc\n" + mount + "\n" + `exec "$@"`, "sh"},
			[]string{"unshare", "--root", m.root, "--setuid", user, "--setgid", group},
			image.Entrypoint, []string{"-c", "/etc/sluice/sluice.yaml"})...)
		cmd.Dir, cmd.Env = m.root, append(slices.Clone(image.Env), "VOLUME="+volume)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return cmd
	}
	wantEmpty := func(dir string) {
		t.Helper()
		if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
			t.Errorf("%s has %v: %v", dir, entries, err)
		}
	}

	for _, mount := range []string{"", "mount -t tmpfs tmpfs var/lib/sluice"} {
		var out strings.Builder
		cmd := container(stored, mount)
		cmd.Stdout, cmd.Stderr = &out, &out
		must(t, cmd.Start())
		timeout := time.AfterFunc(harness.Patience, func() { _ = cmd.Process.Kill() })
		err := cmd.Wait()
		timeout.Stop()
		if err == nil || !strings.Contains(out.String(), "mount a persistent volume at /var/lib/sluice") {
			t.Errorf("%q: %v\n%s", mount, err, &out)
		}
	}
	t.Run("without the setting", func(t *testing.T) {
		m := &machine{t, m.root}
		m.serve(container(plain, withVolume), sluice)
		m.message(sluice)
	})
	wantEmpty(volume)
	t.Run("first container", func(t *testing.T) {
		m := &machine{t, m.root}
		m.serve(container(stored, withVolume), sluice)
		if out, err := m.command(sluice, "send", "jobs", "kept", "--timeout", "60s").CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Run("next container", func(t *testing.T) {
		m := &machine{t, m.root}
		m.serve(container(stored, withVolume), sluice)
		if out, err := m.command(sluice, "receive", "jobs", "--count", "1", "--timeout", "60s").Output(); err != nil || string(out) != "kept\n" {
			t.Errorf("received %q: %v", out, err)
		}
	})
	wantEmpty(directory)
}
