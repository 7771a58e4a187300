package runcmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/eventlog"

	"sluice/cmd/internal/command"
)

const (
	serviceName = "sluice" // also the source of its events
	eventID     = 1
	// startHint is the time that the service asks for at each step of its start. An edge router waits up to ten seconds for
	// the mesh before it is ready.
	startHint = 30 * time.Second
)

// Host runs the program and returns its exit status. If the service manager has started "sluice run", the program runs as
// a service, and its standard output and error go to the event log. Host encloses the whole program so that even a wrong
// option is reported to the service manager.
func Host(args []string, program func(args []string, stdout, stderr io.Writer) int) int {
	if len(args) < 2 || args[1] != "run" || !mayBeService() {
		return program(args, os.Stdout, os.Stderr)
	}
	s := newService(func(output io.Writer) int { return program(args, output, output) })
	switch err := svc.Run(serviceName, s); {
	case errors.Is(err, windows.ERROR_FAILED_SERVICE_CONTROLLER_CONNECT): // the process is not a service after all
		return program(args, os.Stdout, os.Stderr)
	case err != nil:
		_, _ = fmt.Fprintln(os.Stderr, "sluice: cannot connect to the service manager:", err)
		return command.ExitFailed
	}
	return s.exitStatus
}

// mayBeService reports whether the parent process may be the service manager. The check spares a user the seconds that svc.Run
// can take to fail. svc.IsWindowsService also demands session 0, which Wine does not use.
func mayBeService() bool {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return true
	}
	defer func() { _ = windows.CloseHandle(snapshot) }()
	parent := uint32(os.Getppid())
	process := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err := windows.Process32First(snapshot, &process); err == nil; err = windows.Process32Next(snapshot, &process) {
		if process.ProcessID == parent {
			return strings.EqualFold(windows.UTF16ToString(process.ExeFile[:]), "services.exe")
		}
	}
	return false
}

// A service is the serviceManager of a Windows service. It is also the program's output, since a service has no console.
type service struct {
	program  func(output io.Writer) int
	events   *eventlog.Log // nil if the event log is not available
	requests chan os.Signal
	states   chan svc.Status // to Execute, which passes them on

	ended      chan struct{} // closed when the program has returned
	exitStatus int           // valid after ended
}

var _ serviceManager = (*service)(nil)

func newService(program func(output io.Writer) int) *service {
	return &service{
		program:    program,
		requests:   make(chan os.Signal, 2), // one reload and one stop
		states:     make(chan svc.Status),
		ended:      make(chan struct{}),
		exitStatus: command.ExitFailed,
	}
}

// Execute implements svc.Handler. It runs the program, and relays states and requests until the program returns.
func (s *service) Execute(_ []string, requests <-chan svc.ChangeRequest, states chan<- svc.Status) (serviceSpecific bool, exitCode uint32) {
	s.events, _ = eventlog.Open(serviceName) // the router works without it
	go func() {
		defer close(s.ended)
		s.starting("")
		s.exitStatus = s.program(s)
	}()
	var state svc.Status
	stopRequested := false
	for {
		select {
		case next := <-s.states:
			if next.State == svc.StartPending {
				next.CheckPoint = state.CheckPoint + 1
			}
			state = next
			states <- state
		case r := <-requests:
			switch {
			case r.Cmd == svc.Interrogate:
				states <- state
			case stopRequested: // a second SIGTERM would abort the shutdown
			case r.Cmd == svc.ParamChange:
				if len(s.requests) == 0 { // otherwise a reload is already pending
					s.requests <- syscall.SIGHUP
				}
			case r.Cmd == svc.Stop, r.Cmd == svc.PreShutdown, r.Cmd == svc.Shutdown:
				stopRequested = true
				s.requests <- syscall.SIGTERM
			}
		case <-s.ended:
			return true, s.reportEnd()
		}
	}
}

// reportEnd logs an unsuccessful end, and returns the exit code for the service manager. A stop that has lost jobs gets the
// code 0, because the service manager takes any other code for a failure, and would restart the service that was just stopped.
func (s *service) reportEnd() (exitCode uint32) {
	text := "sluice has failed with exit status %d; its preceding events give the reason"
	if s.exitStatus == command.ExitMessages {
		text = "sluice has stopped with exit status %d, because it has lost jobs; its preceding events name their queues"
	} else {
		exitCode = uint32(s.exitStatus)
	}
	if s.exitStatus != command.ExitOK && s.events != nil {
		_ = s.events.Error(eventID, fmt.Sprintf(text, s.exitStatus))
	}
	return exitCode
}

// ReadsJournalPrefixes makes package logging mark each line with its level.
func (s *service) ReadsJournalPrefixes() {}

// Write implements io.Writer. Consecutive lines of one level become an event.
func (s *service) Write(text []byte) (int, error) {
	if s.events == nil {
		return 0, errors.New("the event log is not available")
	}
	report := [...]func(uint32, string) error{eventInfo: s.events.Info, eventWarning: s.events.Warning, eventError: s.events.Error}
	for _, e := range splitEvents(string(text)) {
		if err := report[e.level](eventID, strings.TrimSpace(e.text)); err != nil {
			return 0, err
		}
	}
	return len(text), nil
}

// signals does not subscribe to console events. Go turns the event for a system shutdown into SIGTERM, which would count as
// a second signal.
func (s *service) signals() (<-chan os.Signal, func()) { return s.requests, func() {} }

func (s *service) starting(string) {
	s.report(svc.Status{State: svc.StartPending, WaitHint: uint32(startHint.Milliseconds())})
}

// ready also asks for the preshutdown request, which comes while the network is still up, and has a timeout of its own.
func (s *service) ready() {
	s.report(svc.Status{State: svc.Running, Accepts: svc.AcceptStop | svc.AcceptPreShutdown | svc.AcceptShutdown | svc.AcceptParamChange})
}

// A Windows service has no state for a reload.
func (s *service) reloading()    {}
func (s *service) reloaded(bool) {}

func (s *service) stopping(deadline time.Duration) {
	s.report(svc.Status{State: svc.StopPending, CheckPoint: 1, WaitHint: uint32((deadline + stopMargin).Milliseconds())})
}

func (s *service) report(state svc.Status) {
	select {
	case s.states <- state:
	case <-s.ended:
	}
}
