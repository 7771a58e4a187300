//go:build linux

package platforms

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// testStoredJobs kills a router under traffic. Wine shares the page cache of the host, so this shows nothing about flushes.
func (p *pc) testStoredJobs(t *testing.T) {
	const (
		kills         = 3
		conf, spool   = `C:\stored.yaml`, `C:\stored jobs\till.spool`
		configuration = "router: {id: till, spoolDirectory: 'C:/stored jobs'}\n" + storedQueues
	)
	must(t, os.WriteFile(p.path(conf), []byte(configuration), 0o600))
	command := func(listen string) []string {
		return []string{sluiceExe, "run", "-c", conf, "--listen", listen, "--http", "none", "--crash-dir", "none"}
	}
	jobs := newLedger("127.0.0.1:6680")
	startRouter := func() *exec.Cmd {
		router := start(t, "till.log", exec.Command("wine", command(jobs.router)...))
		awaitText(t, "till.log", "router ready")
		return router
	}
	wantRefusal := func(reason string) {
		t.Helper()
		out, err := p.try(command("127.0.0.1:6681")...)
		if err == nil {
			t.Error("the router has run")
		}
		wantText(t, out, reason)
	}

	for range kills {
		router := startRouter()
		jobs.killUnderTraffic(t, 1000, func() {
			must(t, router.Process.Kill())
			_ = router.Wait() // it reports the signal
		})
	}
	router := startRouter()
	wantText(t, read("till.log"), "stored jobs found")
	wantRefusal(`another router with the id "till"`)
	jobs.audit(t)
	var files []string
	if !harness.Eventually(harness.Patience, func() bool {
		files, _ = filepath.Glob(p.path(spool + `\*`))
		return len(files) == 1 && filepath.Base(files[0]) == "lock"
	}) {
		t.Errorf("the drained spool has the files %q", files)
	}
	must(t, router.Process.Signal(os.Interrupt))
	must(t, router.Wait())
	if log := read("till.log"); strings.Contains(log, "damaged") || strings.Contains(log, "(error)") {
		t.Errorf("the router's log:\n%s", log)
	}

	must(t, os.Chown(p.path(spool), 65534, -1))
	wantRefusal("the folder " + spool + " belongs to ")
}
