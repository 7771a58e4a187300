package runcmd

import (
	"io"
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/windows/svc"

	"sluice/cmd/internal/command"
	_ "sluice/tests/harness/home" // the tests must not see the user's contexts
)

// A system shutdown, which Wine cannot deliver, stops the router once. A second SIGTERM would abort the orderly stop.
func TestServiceStopsOnceAtShutdown(t *testing.T) {
	for _, commands := range [][]svc.Cmd{{svc.PreShutdown}, {svc.Shutdown}, {svc.PreShutdown, svc.Shutdown}, {svc.Stop, svc.PreShutdown}} {
		requests, states := make(chan svc.ChangeRequest), make(chan svc.Status, 1)
		s := newService(func(io.Writer) int {
			for _, c := range commands {
				requests <- svc.ChangeRequest{Cmd: c}
			}
			return 0
		})
		if _, code := s.Execute(nil, requests, states); code != 0 {
			t.Errorf("%v: the exit code is %d", commands, code)
		}
		if n := len(s.requests); n != 1 || <-s.requests != os.Signal(syscall.SIGTERM) {
			t.Errorf("%v: the router got %d signals, want one SIGTERM", commands, n)
		}
	}
}

// The service manager restarts a service that ends with an exit code, even if an administrator has stopped it.
func TestLostJobsAreNoFailureOfTheService(t *testing.T) {
	for status, want := range map[int]uint32{command.ExitMessages: 0, command.ExitFailed: 1, command.ExitUsage: 2} {
		s := newService(func(io.Writer) int { return status })
		if _, code := s.Execute(nil, nil, make(chan svc.Status, 1)); code != want {
			t.Errorf("exit status %d gives the exit code %d, want %d", status, code, want)
		}
	}
}
