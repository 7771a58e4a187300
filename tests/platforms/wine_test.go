//go:build linux

package platforms

import (
	"archive/zip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness"
)

const sluiceExe = `C:\Program Files\sluice\sluice.exe`

// buildForWine builds the archive for Windows, the helper program, and the unit tests of the Windows code.
func buildForWine(t *testing.T) {
	host(t, `go -C "$ROOT/deploy/packages" run . -targets windows/amd64 -only archive -out "$WORK/windows"
		export GOOS=windows GOARCH=amd64 CGO_ENABLED=0
		go -C "$ROOT" build -o "$WORK/windows/" ./tests/platforms/testdata/winprobe
		go -C "$ROOT" test -c -vet=off -o "$WORK/windows/" ./router/base/platform ./router/spool ./cmd/internal/runcmd`)
}

// A pc is a Windows machine under Wine. Its drive C: is below the test's directory, which is also the working directory of
// its programs.
type pc struct {
	dir     string
	session *exec.Cmd // Wine shuts down when its last ordinary program has ended
	logout  io.Closer
}

// newPC creates and boots a machine that has sluiceExe.
func newPC(t *testing.T) *pc {
	dir, err := os.Getwd()
	must(t, err)
	p := &pc{dir: dir}
	t.Setenv("WINEPREFIX", filepath.Join(dir, "wine"))
	t.Setenv("TMPDIR", dir)
	t.Setenv("WINEDEBUG", "-all")
	t.Setenv("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=")
	p.run(t, "wineboot", "-i")
	// Go needs ProcessPrng, which Wine 8 has only under its older name.
	host(t, `[ -e "$1" ] || {
			printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >random.def
			ld -m i386pep --shared -e 0 -o "$1" random.def
		}
		wineserver -w`, p.path(`C:\windows\system32\bcryptprimitives.dll`))
	archives, _ := filepath.Glob(filepath.Join(work, "windows/*.zip"))
	if len(archives) != 1 {
		t.Fatalf("archives for Windows: %q", archives)
	}
	z, err := zip.OpenReader(archives[0])
	must(t, err)
	defer func() { _ = z.Close() }()
	content, err := fs.Sub(z, strings.TrimSuffix(filepath.Base(archives[0]), ".zip"))
	must(t, err)
	must(t, os.CopyFS(filepath.Dir(p.path(sluiceExe)), content))
	p.boot(t)
	return p
}

// boot starts Wine and its services. Wine prints their events to events.log.
func (p *pc) boot(t *testing.T) {
	p.session = exec.Command("wine", "cmd")
	p.session.Env = append(os.Environ(), "WINEDEBUG=-all,+eventlog")
	var err error
	p.logout, err = p.session.StdinPipe()
	must(t, err)
	start(t, "events.log", p.session)
	awaitText(t, "events.log", ">") // the prompt
}

// shutDown stops Wine. Its service manager exits at once, so services are killed without a request to stop.
func (p *pc) shutDown(t *testing.T) {
	must(t, p.logout.Close())
	_ = p.session.Wait() // cmd.exe has no meaningful status
	host(t, "wineserver -w")
}

// path returns the Linux path of a file on drive C:.
func (p *pc) path(name string) string {
	return filepath.Join(p.dir, "wine/drive_c", strings.ReplaceAll(strings.TrimPrefix(name, "C:"), `\`, "/"))
}

// try runs a Windows program and returns its output. That goes through a file, since Wine's server would keep a pipe open.
func (p *pc) try(args ...string) (string, error) {
	out, err := os.CreateTemp(p.dir, "output")
	if err != nil {
		return "", err
	}
	defer func() { _, _ = out.Close(), os.Remove(out.Name()) }()
	ctx, cancel := context.WithTimeout(context.Background(), 3*harness.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "wine", args...)
	cmd.Stdout, cmd.Stderr = out, out
	err = cmd.Run()
	text := read(out.Name())
	if err != nil {
		err = fmt.Errorf("%q: %w\n%s", args, err, text)
	}
	return text, err
}

func (p *pc) run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := p.try(args...)
	must(t, err)
	return out
}

// batch runs a line in cmd.exe, which parses it as if it had been typed.
func (p *pc) batch(t *testing.T, line string) string {
	t.Helper()
	must(t, os.WriteFile("line.bat", []byte("@set PATH=C:\\Program Files\\sluice;%PATH%\r\n@"+line+"\r\n"), 0o600))
	return p.run(t, "cmd", "/c", "line.bat")
}

func built(program string) string { return filepath.Join(work, "windows", program) }

// The states of a service.
const stopped, startPending, stopPending, running = 1, 2, 3, 4

type serviceStatus struct{ state, windowsCode, exitStatus, waitHint int }

func (p *pc) status(t *testing.T) (s serviceStatus) {
	t.Helper()
	_, err := fmt.Sscan(p.run(t, built("winprobe.exe"), "status"), &s.state, &s.windowsCode, &s.exitStatus, &s.waitHint)
	must(t, err)
	return s
}

func (p *pc) awaitState(t *testing.T, state int) (s serviceStatus) {
	t.Helper()
	reached := harness.Eventually(harness.Patience, func() bool {
		s = p.status(t)
		return s.state == state
	})
	if !reached {
		t.Fatalf("the service has the status %+v, want the state %d", s, state)
	}
	return s
}

// start starts a program whose output replaces a file. The program ends with the test's PID namespace, if not before.
func start(t *testing.T, output string, cmd *exec.Cmd) *exec.Cmd {
	t.Helper()
	out, err := os.Create(output)
	must(t, err)
	cmd.Stdout, cmd.Stderr = out, out
	must(t, cmd.Start())
	must(t, out.Close())
	return cmd
}

// read returns the content of a file, or "" if there is none.
func read(path string) string {
	data, _ := os.ReadFile(path)
	return string(data)
}

func awaitText(t *testing.T, path, want string) {
	t.Helper()
	for begin := time.Now(); !strings.Contains(read(path), want); time.Sleep(50 * time.Millisecond) {
		if time.Since(begin) > harness.Patience {
			t.Fatalf("%s lacks %q:\n%s", path, want, read(path))
		}
	}
}

func wantText(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("%q is missing from:\n%s", want, text)
	}
}
