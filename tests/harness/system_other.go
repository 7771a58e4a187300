//go:build !linux

package harness

import (
	"os/exec"
	"syscall"
	"testing"
)

// NeedLinux skips the test, and says what it needs Linux for.
func NeedLinux(t testing.TB, what string) {
	t.Helper()
	t.Skip("needs Linux for " + what)
}

// Pause skips the test.
func (b *Binary) Pause() { NeedLinux(b.t, "SIGSTOP") }

// Resume skips the test.
func (b *Binary) Resume() { NeedLinux(b.t, "SIGCONT") }

// Suspend skips the test.
func Suspend(t testing.TB, _ *exec.Cmd) (resume func()) {
	NeedLinux(t, "SIGSTOP")
	return nil
}

// DescriptorLimit skips the test.
func DescriptorLimit(t testing.TB) int {
	NeedLinux(t, "the limit on open files")
	return 0
}

// DieWithTest does nothing here, so only the test's own cleanup ends the process.
func DieWithTest(*exec.Cmd) {}

// NewProcessGroup skips the test.
func NewProcessGroup(t testing.TB, _ *exec.Cmd) { NeedLinux(t, "process groups") }

// SignalGroup has nothing to signal, because NewProcessGroup has skipped the test.
func SignalGroup(*exec.Cmd, syscall.Signal) {}
