package harness

import (
	"os/exec"
	"syscall"
	"testing"
)

// NeedLinux does nothing on Linux. On other systems it skips the test, and its second argument names the missing feature.
func NeedLinux(testing.TB, string) {}

// Pause freezes the process until Resume.
func (b *Binary) Pause() { b.Signal(syscall.SIGSTOP) }

// Resume undoes Pause.
func (b *Binary) Resume() { b.Signal(syscall.SIGCONT) }

// Suspend freezes the process of cmd until resume is called.
func Suspend(t testing.TB, cmd *exec.Cmd) (resume func()) {
	t.Helper()
	if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	return func() { _ = cmd.Process.Signal(syscall.SIGCONT) } // it may have been killed
}

// DescriptorLimit returns the number of files that this process may open.
func DescriptorLimit(t testing.TB) int {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	return int(limit.Cur)
}

// DieWithTest has the process of cmd killed if the test binary ends without cleaning up.
func DieWithTest(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// NewProcessGroup prepares cmd for SignalGroup.
func NewProcessGroup(_ testing.TB, cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
}

// SignalGroup signals the process of cmd and its descendants.
func SignalGroup(cmd *exec.Cmd, s syscall.Signal) {
	_ = syscall.Kill(-cmd.Process.Pid, s) // they may have ended
}
