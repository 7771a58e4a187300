//go:build linux

package platforms

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

const (
	shopDir  = `C:\ProgramData\sluice\site`
	shopLog  = `C:\ProgramData\sluice\sluice.log`
	shopAMQP = "127.0.0.1:5672"
	hubAMQP  = "127.0.0.1:5673"
)

// fromGuide returns the first match of a pattern in the guide's chapter on Windows.
func fromGuide(t *testing.T, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindString(read(filepath.Join(harness.Root(), "deploy/guide/windows.md")))
	if found == "" {
		t.Fatalf("the guide has nothing like %s", pattern)
	}
	return found
}

// testService follows the guide: a shop's PC joins a Linux hub, and runs its edge router as a service.
func (p *pc) testService(t *testing.T) {
	host(t, `sluice mesh init hub --dir hub --address 127.0.0.1 --listen "$1" --http none --cert-lifetime 60s`, hubAMQP)
	hub := start(t, "hub.log", exec.Command("sluice", "run", "-c", "hub/sluice.conf"))
	awaitText(t, "hub.log", "router ready")
	host(t, `echo 'address: [{prefix: jobs, workQueue: true, acceptWhen: queued, deadLetterAddress: failed}, {prefix: failed, workQueue: true}]' >mesh.yaml
		sluice mesh apply mesh.yaml --dir hub
		sluice mesh invite shop --edge --dir hub >shop.token`)
	t.Run("join", p.testJoin)
	joined := read(p.path(shopDir + `\site.pem`))
	must(t, os.Chmod(p.path(shopDir+`\site.pem`), 0o644)) // Wine presents this as an entry for Everyone

	confPath, logPath := p.path(shopDir+`\sluice.conf`), p.path(shopLog)
	conf := strings.Replace(read(confPath), "router {", "router {\n shutdownDelaySeconds: 3\n shutdownTimeoutSeconds: 40", 1) + fromGuide(t, `(?s)log \{.*?\}\n`)
	configure := func(text string) { must(t, os.WriteFile(confPath, []byte(text), 0o600)) }
	p.batch(t, fromGuide(t, `sc.exe create sluice .*`))

	t.Run("invalid configuration", func(t *testing.T) {
		configure(conf + "listner {\n}\n")
		defer configure(conf)
		p.wantFailure(t, "listner")
	})
	t.Run("port in use", func(t *testing.T) {
		taken, err := net.Listen("tcp", shopAMQP)
		must(t, err)
		defer func() { _ = taken.Close() }()
		p.wantFailure(t, "stop the process that uses the port")
	})
	t.Run("running only when ready", func(t *testing.T) {
		must(t, hub.Process.Signal(syscall.SIGSTOP)) // so the edge router waits for the mesh
		starter := start(t, "start.log", exec.Command("wine", "sc", "start", "sluice"))
		harness.Eventually(harness.Patience, func() bool { return readyz() != 0 })
		if s, code := p.status(t), readyz(); s.state != startPending || code != http.StatusServiceUnavailable {
			t.Errorf("without its hub, the service has the status %+v, and /readyz returns %d", s, code)
		}
		must(t, hub.Process.Signal(syscall.SIGCONT))
		p.awaitState(t, running)
		if code := readyz(); code != http.StatusOK {
			t.Errorf("the service runs, but /readyz returns %d", code)
		}
		must(t, starter.Wait())
	})
	t.Run("3 MiB in both directions", testLargeMessages)
	t.Run("renewal", func(t *testing.T) {
		awaitText(t, logPath, "mesh certificate renewed")
		if read(p.path(shopDir+`\site.pem`)) == joined {
			t.Error("site.pem has not changed")
		}
		if info, err := os.Stat(p.path(shopDir + `\site.pem`)); err != nil || info.Mode()&0o004 == 0 {
			t.Errorf("the new site.pem lacks the permission that was added to the old one: %v", err)
		}
		p.run(t, sluiceExe, "check", shopDir+`\sluice.conf`)
	})
	t.Run("crash file is locked", p.testCrashLock)
	t.Run("log rotation", func(t *testing.T) {
		for _, reload := range [][]string{{sluiceExe, "reload"}, {built("winprobe.exe"), "paramchange"}} {
			p.batch(t, fromGuide(t, `move /y \S+ \S+\.1`))
			if _, err := os.Stat(logPath); err == nil || read(logPath+".1") == "" {
				t.Fatal("the log was not renamed")
			}
			p.run(t, reload...)
			awaitText(t, logPath, "configuration reloaded")
		}
	})
	step(t, "orderly stop", func(t *testing.T) {
		wantAllJobs(t, func() {
			p.run(t, "sc", "stop", "sluice")
			if s := p.awaitState(t, stopPending); s.waitHint != 48000 {
				t.Errorf("the wait hint is %d ms for a shutdown of 3 s and 40 s", s.waitHint)
			}
		})
		if s := p.awaitState(t, stopped); s.windowsCode != 0 {
			t.Errorf("after an orderly stop, the status is %+v", s)
		}
	})
	step(t, "reboot", func(t *testing.T) {
		p.shutDown(t)
		p.boot(t)
		p.awaitState(t, running)
		testLargeMessages(t)
	})
}

// testJoin joins the mesh, and checks the access control list with which each file and directory is created. Wine stores only
// Unix permissions, but it can trace the requests to its server.
func (p *pc) testJoin(t *testing.T) {
	p.shutDown(t)
	must(t, os.WriteFile("join.bat", []byte(fromGuide(t, `set PATH=.*\n`)+fromGuide(t, `sluice mesh join file:.*\n`)), 0o600))
	host(t, `WINEDEBUG=-all,+server wine cmd /c join.bat </dev/null >join.log 2>&1; wineserver -w`)
	p.boot(t)

	const (
		protected = "1004" // SE_DACL_PROTECTED and SE_DACL_PRESENT
		// Wine's user, SYSTEM, the administrators, and NT SERVICE\sluice.
		accounts = "S-1-5-21-0-0-0-1000 S-1-5-18 S-1-5-32-544 S-1-5-80-1288017535-95696226-433166439-2265323243-929133565"
	)
	request := regexp.MustCompile(`create_file\(.* create=[235],.*filename=".*/ProgramData/(sluice[^"]*)"`)
	created := map[string]bool{}
	for _, m := range request.FindAllStringSubmatch(read("join.log"), -1) {
		name := regexp.MustCompile(`/\.([^/]+)\.\d+$`).ReplaceAllString(m[1], "/$1") // a temporary file, which is then renamed
		if created[name] {
			continue // a replacement, which has the list that Wine makes up for the old file
		}
		if name == "sluice/site/.lock" {
			continue // it inherits the list of its folder
		}
		created[name] = true
		var got []string
		for _, entry := range regexp.MustCompile(`sid=([-S\d]+)`).FindAllStringSubmatch(m[0], -1) {
			got = append(got, entry[1])
		}
		if !strings.Contains(m[0], "control=0000"+protected) || strings.Join(got, " ") != accounts {
			t.Errorf("%s is not created private: %s", name, m[0])
		}
	}
	for _, name := range []string{"sluice", "sluice/site", "sluice/site/site.key", "sluice/site/site.pem", "sluice/site/sluice.conf"} {
		if !created[name] {
			t.Errorf("the trace in join.log does not show the creation of %s, only of %v", name, created)
		}
	}
}

// testCrashLock starts another router with the service's crash directory. A starting router truncates the oversized crash
// files of routers that have ended, so the one file that stays whole is the running service's.
func (p *pc) testCrashLock(t *testing.T) {
	const dir, size = `C:\ProgramData\sluice\crashes`, 2 << 20
	files, _ := filepath.Glob(p.path(dir + `\*.running`))
	for _, file := range files {
		must(t, os.Truncate(file, size))
	}
	out, _ := p.try(sluiceExe, "run", "--listen", hubAMQP, "--http", "none", "--crash-dir", dir)
	wantText(t, out, "uses the port")
	whole := 0
	for _, file := range files {
		if len(read(file)) == size {
			whole++
		}
		must(t, os.Truncate(file, 0))
	}
	if whole != 1 {
		t.Errorf("%d of the crash files %q are untouched, want 1", whole, files)
	}
}

// wantFailure starts the service, which must fail with status 1 and an event that gives the reason.
func (p *pc) wantFailure(t *testing.T, reason string) {
	t.Helper()
	const serviceSpecificError = 1066
	_, _ = p.try("sc", "start", "sluice") // it may return before the service has failed
	if s := p.awaitState(t, stopped); s.windowsCode != serviceSpecificError || s.exitStatus != 1 {
		t.Errorf("the status is %+v", s)
	}
	awaitText(t, "events.log", reason)
}

// readyz returns the status of the shop's /readyz, or 0 if there is no answer.
func readyz() int {
	response, err := http.Get("http://127.0.0.1:8672/readyz")
	if err != nil {
		return 0
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// links attaches a receiver without credit at one router, and a sender at another.
func links(ctx context.Context, t *testing.T, address, from, to string) (*goamqp.Sender, *goamqp.Receiver) {
	session := func(router string) *goamqp.Session {
		conn, err := goamqp.Dial(ctx, "amqp://"+router, nil)
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		s, err := conn.NewSession(ctx, nil)
		must(t, err)
		return s
	}
	receiver, err := session(to).NewReceiver(ctx, address, &goamqp.ReceiverOptions{Credit: -1})
	must(t, err)
	sender, err := session(from).NewSender(ctx, address, nil)
	must(t, err)
	return sender, receiver
}

func testLargeMessages(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	for address, route := range map[string][2]string{"up": {shopAMQP, hubAMQP}, "down": {hubAMQP, shopAMQP}} {
		sender, receiver := links(ctx, t, address, route[0], route[1])
		must(t, receiver.IssueCredit(1))
		body := make([]byte, 3<<20)
		_, _ = rand.Read(body) // it never fails
		sent := make(chan error, 1)
		go func() { sent <- sender.Send(ctx, goamqp.NewMessage(body), nil) }()
		m, err := receiver.Receive(ctx, nil)
		must(t, err)
		must(t, receiver.AcceptMessage(ctx, m))
		must(t, <-sent)
		if !bytes.Equal(m.GetData(), body) {
			t.Errorf("the message to %s has changed on its way", address)
		}
	}
}

// wantAllJobs has the shop's router accept jobs for a worker at the hub. The worker takes a few, and takes the others only
// after beginStop has returned. Their sender has left by then, so a router that just exits loses them.
func wantAllJobs(t *testing.T, beginStop func()) {
	const jobs, early = 2000, 100
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	sender, worker := links(ctx, t, "jobs", shopAMQP, hubAMQP)
	for i := range jobs {
		must(t, sender.Send(ctx, goamqp.NewMessage(fmt.Append(nil, i)), nil))
	}
	must(t, sender.Close(ctx))
	done := map[string]bool{}
	work := func(n int) {
		for range n {
			must(t, worker.IssueCredit(1))
			m, err := worker.Receive(ctx, nil)
			if err != nil {
				t.Fatalf("%d of %d jobs have arrived: %v", len(done), jobs, err)
			}
			must(t, worker.AcceptMessage(ctx, m))
			done[string(m.GetData())] = true
		}
	}
	work(early)
	beginStop()
	work(jobs - early)
	if len(done) != jobs {
		t.Errorf("%d deliveries had only %d different jobs", jobs, len(done))
	}
	t.Logf("%d of %d jobs have arrived, %d of them after the stop had begun", len(done), jobs, jobs-early)
}
