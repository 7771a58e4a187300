//go:build linux

package platforms

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// The program from the archive for Windows runs under Wine. The guide's chapter on Windows lists what Wine cannot show.
func TestWindows(t *testing.T) {
	if !isolated(t, buildForWine) {
		return
	}
	p := newPC(t)
	t.Run("unit tests", func(t *testing.T) {
		wantText(t, p.run(t, built("platform.test.exe"), "-test.v"), "--- PASS: TestLockConflicts")
		wantText(t, p.run(t, built("runcmd.test.exe"), "-test.v"), "--- PASS: TestServiceStopsOnceAtShutdown")
		wantText(t, p.run(t, built("spool.test.exe"), "-test.v", "-test.run=SystemDisk"), "--- PASS: TestSystemDisk")
	})
	t.Run("hints", p.testHints)
	t.Run("another user's folder", p.testForeignFolder)
	t.Run("CA", p.testCA)
	t.Run("stored jobs", p.testStoredJobs)
	t.Run("service", p.testService)
}

func (p *pc) testHints(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:6001")
	must(t, err)
	defer func() { _ = taken.Close() }()
	for line, want := range map[string]string{
		"stat --url amqp://127.0.0.1:6000":                         "no program listens on this port",
		"run --listen 127.0.0.1:6001 --http none":                  "stop the process that uses the port",
		"run --listen 192.0.2.9:6002 --http none --allow-insecure": "this host does not have that address", // the namespace has only loopback
	} {
		out, err := p.try(append([]string{sluiceExe}, strings.Fields(line)...)...)
		if err == nil {
			t.Errorf("sluice %s has succeeded", line)
		}
		wantText(t, out, want)
	}
}

// Wine presents a directory of another Unix user as the folder of another account.
func (p *pc) testForeignFolder(t *testing.T) {
	const folder, site = `C:\prepared`, `C:\prepared\site`
	p.run(t, sluiceExe, "mesh", "init", "office", "--address", "127.0.0.1:6671", "--dir", site)
	must(t, os.Chown(p.path(folder), 65534, -1))
	for _, line := range []string{
		`check ` + site + `\sluice.conf`, `run -c ` + site + `\sluice.conf`, `mesh invite shop --edge --dir ` + site,
		`mesh init other --address 127.0.0.1:6671 --dir ` + folder + `\new`,
	} {
		out, err := p.try(append([]string{sluiceExe}, strings.Fields(line)...)...)
		if err == nil {
			t.Errorf("sluice %s has succeeded", line)
		}
		wantText(t, out, "the folder "+folder+" belongs to ")
	}
}

// testCA runs a router in a console, as the first site of a mesh.
func (p *pc) testCA(t *testing.T) {
	const dir, url = `C:\head office`, "amqp://127.0.0.1:6672"
	mesh := func(args ...string) []string {
		return append(append([]string{sluiceExe, "mesh"}, args...), "--dir", dir)
	}
	step(t, "suggested command", func(t *testing.T) {
		out := p.run(t, mesh("init", "office", "--address", "127.0.0.1:6671", "--listen", "127.0.0.1:6672", "--http", "none")...)
		_, suggested, _ := strings.Cut(out, "Start its router with: ")
		suggested, _, _ = strings.Cut(suggested, "\n")
		p.batch(t, strings.Replace(suggested, "sluice run -c", "sluice check", 1))
	})
	router := start(t, "office.log", exec.Command("wine", sluiceExe, "run", "-c", dir+`\sluice.conf`))
	awaitText(t, "office.log", "router ready")

	t.Run("parallel invitations and joins", func(t *testing.T) {
		const shops = 12
		tokens := make([]string, shops)
		parallel(t, shops, func(i int) (err error) {
			out, err := p.try(mesh("invite", fmt.Sprint("shop", i), "--edge")...)
			tokens[i] = regexp.MustCompile(`(?m)^\S{60,}$`).FindString(out)
			return err
		})
		parallel(t, shops, func(i int) error {
			if out, err := exec.Command("sluice", "mesh", "join", tokens[i], "--dir", fmt.Sprint("shop", i)).CombinedOutput(); err != nil {
				return fmt.Errorf("shop%d: %w: %s", i, err, out)
			}
			return nil
		})
		list := p.run(t, mesh("list")...)
		if joined := regexp.MustCompile(`shop\d+ +edge +joined`).FindAllString(list, -1); len(joined) != shops {
			t.Errorf("the CA knows %d of %d shops:\n%s", len(joined), shops, list)
		}
	})
	t.Run("open registry", func(t *testing.T) {
		holder := exec.Command("wine", built("winprobe.exe"), "hold", dir+`\sites.json`)
		release, err := holder.StdinPipe()
		must(t, err)
		start(t, "hold.log", holder)
		awaitText(t, "hold.log", "open")
		out, err := p.try(mesh("invite", "refused", "--edge")...)
		if err == nil {
			t.Error("an invitation was issued that the CA could not store")
		}
		wantText(t, out, "close the program that has it open")
		go func() { // the command's temporary file shows that it has begun to retry
			for !strings.Contains(fmt.Sprint(os.ReadDir(p.path(dir))), ".sites.json.") && t.Context().Err() == nil {
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(300 * time.Millisecond)
			_ = release.Close()
		}()
		p.run(t, mesh("invite", "late", "--edge")...)
		must(t, holder.Wait())
	})
	t.Run("reply", func(t *testing.T) {
		reply := start(t, "reply.log", exec.Command("wine", sluiceExe, "reply", "echo", "--count", "1", "--url", url, "--exec", `echo "a & b"&&echo done`))
		out, err := exec.Command("sluice", "request", "echo", "hello", "--timeout", "60s", "--url", url).Output()
		if want := "\"a & b\"\r\ndone\n"; err != nil || string(out) != want {
			t.Fatalf("the reply is %q, want %q: %v\n%s", out, want, err, read("reply.log"))
		}
		must(t, reply.Wait())
	})
	t.Run("exposed key", func(t *testing.T) {
		if out := p.run(t, mesh("invite", "private", "--edge")...); strings.Contains(out, "warning") {
			t.Errorf("a warning about a new directory:\n%s", out)
		}
		must(t, os.Chmod(p.path(dir+`\ca.key`), 0o644)) // Wine presents this as an entry for Everyone
		wantText(t, p.run(t, mesh("invite", "exposed", "--edge")...), `ca.key in C:\head office can be read by others; restrict access with icacls`)
	})
	t.Run("Ctrl-C", func(t *testing.T) {
		must(t, router.Process.Signal(os.Interrupt))
		must(t, router.Wait())
		wantText(t, read("office.log"), "shutting down")
	})
}

func parallel(t *testing.T, n int, f func(i int) error) {
	t.Helper()
	var wg sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		wg.Go(func() { errs[i] = f(i) })
	}
	wg.Wait()
	must(t, errors.Join(errs...))
}
