package runcmd

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// A serviceManager is the program that has started the router. It is told the router's state, and asks it to stop or reload.
type serviceManager interface {
	// signals returns the requests: SIGHUP to reload, and any other signal to stop. The function ends their delivery.
	signals() (requests <-chan os.Signal, stop func())
	starting(why string) // the router is not ready yet
	ready()
	reloading()
	reloaded(ok bool)
	stopping(deadline time.Duration)
}

// stopMargin is the time that the process gets to exit after the router's shutdown deadline.
const stopMargin = 5 * time.Second

// newServiceManager returns the manager of this process. A Windows service is recognized by its standard error, which
// [Host] has supplied.
func newServiceManager(stderr io.Writer) serviceManager {
	if m, ok := stderr.(serviceManager); ok {
		return m
	}
	return systemd{os.Getenv("NOTIFY_SOCKET")}
}

// systemd is systemd, or another program that started this one and gave it a
// socket for news, as sd_notify(3) describes. Without one, all that is said is lost.
type systemd struct{ socket string }

func (systemd) signals() (<-chan os.Signal, func()) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	return signals, func() { signal.Stop(signals) }
}

// tell sends assignments such as READY=1.
func (m systemd) tell(news ...string) {
	if m.socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", m.socket)
	if err != nil {
		return // the router works without it, and systemd says what it has missed
	}
	defer conn.Close()
	conn.Write([]byte(strings.Join(news, "\n")))
}

// looking is how often a router that starts is asked whether it serves.
const looking = 20 * time.Millisecond

// reportStart tells the service manager why the router is not ready yet, and finally that it is ready. It returns then,
// or when ctx is done.
func reportStart(ctx context.Context, m serviceManager, readiness func() string) {
	if m == (systemd{}) {
		return
	}
	ticker := time.NewTicker(looking)
	defer ticker.Stop()
	for last := ""; ; {
		why := readiness()
		if why == "" {
			m.ready()
			return
		}
		if why != last {
			m.starting(why)
			last = why
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (m systemd) starting(why string) { m.tell("STATUS=Not ready: " + why) }

func (m systemd) ready() { m.tell("READY=1", "STATUS=Ready") }

// reloading says that a reload begins. The manager waits for reloaded.
func (m systemd) reloading() { m.tell("RELOADING=1") }

func (m systemd) reloaded(ok bool) {
	status := "STATUS=Ready"
	if !ok {
		status = "STATUS=Ready, but the last reload failed; the log says why"
	}
	m.tell("READY=1", status)
}

// answerReload writes the result of a reload by SIGHUP to the file in SLUICE_RELOAD_RESULT, if that is set. The unit's ExecReload
// waits for it, because systemd's notifications cannot make a reload fail.
func answerReload(ok bool) error {
	path := os.Getenv("SLUICE_RELOAD_RESULT")
	if path == "" {
		return nil
	}
	result := "failed\n"
	if ok {
		result = "reloaded\n"
	}
	return os.WriteFile(path, []byte(result), 0o600)
}

// stopping asks for as much time as the router may take.
func (m systemd) stopping(deadline time.Duration) {
	m.tell("STOPPING=1", "STATUS=Shutting down; waiting for receivers to settle messages",
		fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (deadline+stopMargin).Microseconds()))
}
