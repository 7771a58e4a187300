package java

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/tests/harness"
)

// An application is a process that connects to localhost:$APP_PORT over TLS. Its arguments are its library's settings.
//
// As a worker it consumes from $APP_SOURCE, prints "received BODY", and returns the body to the reply address, if there
// is one. A body that starts with "slow" takes 6 s, twice as long as a requester waits.
//
// As a requester it reads commands, sends to $APP_TARGET, and prints "done BODY" for a command that has succeeded:
//
//	send BODY      the message was accepted
//	request BODY   the reply has arrived
//	close BODY     a new connection has sent the message and closed, without waiting for the outcome
type application struct {
	command, env []string

	mu      sync.Mutex // guards the fields below
	process *os.Process
	input   io.Writer
	output  []string // with times
	printed map[string]bool
}

func startApplication(t *testing.T, command, env []string) *application {
	a := &application{command: command, env: env, printed: map[string]bool{}}
	a.start(t)
	t.Cleanup(a.kill)
	return a
}

func (a *application) start(t *testing.T) {
	cmd := exec.Command(a.command[0], a.command[1:]...)
	cmd.Env = append(os.Environ(), a.env...)
	harness.DieWithTest(cmd)
	input, err := cmd.StdinPipe()
	must(t, err)
	output, err := cmd.StdoutPipe()
	must(t, err)
	diagnostics, err := cmd.StderrPipe()
	must(t, err)
	must(t, cmd.Start())
	go a.collect(output)
	go a.collect(diagnostics)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.process, a.input = cmd.Process, input
}

func (a *application) collect(output io.Reader) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "\tat ") {
			continue // Java's stack traces would hide everything else
		}
		a.mu.Lock()
		a.printed[lines.Text()] = true
		a.output = append(a.output, time.Now().Format("15:04:05.000 ")+lines.Text())
		a.mu.Unlock()
	}
}

// kill ends the process, which may have ended already.
func (a *application) kill() {
	_ = a.process.Kill()
	_, _ = a.process.Wait()
}

func (a *application) tell(command, body string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, _ = fmt.Fprintln(a.input, command, body) // if the process has ended, the command is never done
}

func (a *application) has(verb, body string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.printed[verb+" "+body]
}

func (a *application) log() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return strings.Join(a.output, "\n")
}

// A flow is the traffic from one application to another.
type flow struct {
	name              string
	requester, worker *application
	failure           error

	mu     sync.Mutex // held for a whole command, so that commands do not pile up
	bodies []string
}

// try gives the requester a command with a new body, and waits a short time for it to be done.
func (f *flow) try(command, prefix string) (body string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	body = fmt.Sprint(prefix, command, "-", len(f.bodies))
	f.bodies = append(f.bodies, body)
	f.requester.tell(command, body)
	harness.Eventually(5*time.Second, func() bool { return f.isDone(body) })
	return body
}

func (f *flow) isDone(body string) bool { return f.requester.has("done", body) }

// succeeds repeats a command until one of the attempts is done, however late.
func (f *flow) succeeds(command string) bool {
	var attempts []string
	return harness.Eventually(recovery, func() bool {
		attempts = append(attempts, f.try(command, ""))
		return slices.ContainsFunc(attempts, f.isDone)
	})
}

// keepBusy sends a message every two seconds until the test ends.
func (f *flow) keepBusy(t *testing.T) {
	for t.Context().Err() == nil {
		for _, command := range []string{"send", "request"} {
			f.try(command, "")
			time.Sleep(2 * time.Second)
		}
	}
}

// check returns an error unless the flow works, and every message that is done has arrived.
func (f *flow) check() error {
	for _, command := range []string{"send", "request"} {
		if !f.succeeds(command) {
			return fmt.Errorf("no %s succeeded within %v", command, recovery)
		}
	}
	f.mu.Lock()
	missing := slices.DeleteFunc(slices.Clone(f.bodies), func(body string) bool { return !f.isDone(body) })
	f.mu.Unlock()
	arrived := harness.Eventually(recovery, func() bool {
		missing = slices.DeleteFunc(missing, func(body string) bool { return f.worker.has("received", body) })
		return len(missing) == 0
	})
	if !arrived {
		return fmt.Errorf("lost %v", missing)
	}
	return nil
}
