//go:build !portable

package driver

import (
	"syscall"
	"testing"
)

// A loop that cannot start for lack of file descriptors refuses the socket, and can be tried again.
func TestLoop_NoFileDescriptors(t *testing.T) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	var l loop
	added := l.add(&polled{fd: -1})
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if added || l.epoll != nil {
		t.Fatalf("added: %v; started: %v", added, l.epoll != nil)
	}
	if !l.mu.TryLock() {
		t.Fatal("the loop is still locked")
	}
	l.mu.Unlock()
}
