//go:build linux

package packages

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"sluice/tests/harness"
)

// inside is set in the process that runs the tests. It has namespaces of its own, so that
// processes and ports end with it, and disturb nobody.
const inside = "SLUICE_TEST_INSIDE"

func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(inside) != "" || os.Geteuid() != 0 || harness.IsQuickRun() { // root in a container may not create namespaces
		os.Exit(run(m))
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), inside+"=yes")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWIPC,
		Pdeathsig:  syscall.SIGKILL,
	}
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "no namespaces for the tests:", err)
		os.Exit(1)
	}
}

func run(m *testing.M) int {
	var err error
	if scratch, err = os.MkdirTemp("", "sluice-packages-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(scratch)
	defer harness.Cleanup()
	return m.Run()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scratch is where packages are. It is removed in the end.
var scratch string

// packages makes packages for this processor, of the source in root, and returns their folder.
func packages(t testing.TB, root, version, only string) string {
	t.Helper()
	return packagesFor(t, "linux/"+runtime.GOARCH, root, version, only)
}

func packagesFor(t testing.TB, target, root, version, only string) string {
	t.Helper()
	path := harness.Program(t, "deploy/packages")
	dir, err := os.MkdirTemp(scratch, version+"-")
	must(t, err)
	cmd := exec.Command(path, "-root", root, "-out", dir, "-version", version, "-only", only, "-targets", target)
	cmd.Env = append(os.Environ(), "SOURCE_DATE_EPOCH=1700000000")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// everything are the kinds of packages that there are.
const everything = "archive,deb,rpm,image,chart,sbom"

var made string

// released returns a folder with all packages of version 1.0.0.
func released(t testing.TB) string {
	t.Helper()
	if made == "" {
		made = packages(t, harness.Root(), "1.0.0", everything)
	}
	return made
}

// one returns the only file of a folder with such a name.
func one(t testing.TB, dir, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s: %v, %v", pattern, found, err)
	}
	return found[0]
}

// loopback brings up the loopback network, which is down in a new namespace.
var loopback = sync.OnceValue(func() error {
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(s)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
	return unix.IoctlIfreq(s, unix.SIOCSIFFLAGS, lo)
})

// A machine is a root directory with programs in it.
type machine struct {
	t    testing.TB
	root string
}

// programs are the folders of programs on a machine. Go is in none of them.
const programs = "PATH=/usr/sbin:/usr/bin:/sbin:/bin"

// bare returns a machine with nothing but what the test puts there.
func bare(t testing.TB) *machine {
	t.Helper()
	if os.Getenv(inside) == "" {
		harness.Missing(t, "root access (for chroot)")
	}
	must(t, loopback())
	m := &machine{t, t.TempDir()}
	// What others may not enter, they cannot run.
	for dir := m.root; dir != "/"; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 {
			must(t, os.Chmod(dir, info.Mode()|0o011))
		}
	}
	return m
}

func (m *machine) command(args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Path, cmd.Dir = args[0], "/"
	cmd.Env = []string{programs, "HOME=/"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: m.root, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// message sends the first message: one command receives it that another one sends.
func (m *machine) message(sluice string) {
	m.t.Helper()
	receive := m.command(sluice, "receive", "greetings", "--count", "1", "--timeout", "60s")
	send := m.command(sluice, "send", "greetings", "hello, world", "--timeout", "60s")
	var got, errs strings.Builder
	receive.Stdout, receive.Stderr = &got, &errs
	must(m.t, receive.Start())
	out, err := send.CombinedOutput()
	if err != nil {
		receive.Process.Kill()
	}
	if err := errors.Join(err, receive.Wait()); err != nil || got.String() != "hello, world\n" {
		m.t.Fatalf("%v, the receiver has %q, %s, the sender says %s", err, &got, &errs, out)
	}
}
