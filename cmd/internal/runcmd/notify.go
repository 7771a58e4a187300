package runcmd

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// A serviceManager is systemd, or another program that started this one and gave it a
// socket for news, as sd_notify(3) describes. Without one, all that is said is lost.
type serviceManager struct{ socket string }

func newServiceManager() serviceManager { return serviceManager{os.Getenv("NOTIFY_SOCKET")} }

// tell sends assignments such as READY=1.
func (m serviceManager) tell(news ...string) {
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

// started says what a router waits for, and in the end that it serves. It returns then,
// or when ctx is done.
func (m serviceManager) started(ctx context.Context, readiness func() string) {
	if m.socket == "" {
		return
	}
	ticker := time.NewTicker(looking)
	defer ticker.Stop()
	for last := ""; ; {
		why := readiness()
		if why == "" {
			m.tell("READY=1", "STATUS=Ready")
			return
		}
		if why != last {
			m.tell("STATUS=Not ready: " + why)
			last = why
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// reloading says that a reload begins. The manager waits for reloaded.
func (m serviceManager) reloading() { m.tell("RELOADING=1") }

func (m serviceManager) reloaded(ok bool) {
	status := "STATUS=Ready"
	if !ok {
		status = "STATUS=Ready, but the last reload failed; the log says why"
	}
	m.tell("READY=1", status)
}

// stopping asks for as much time as the router may take.
func (m serviceManager) stopping(deadline time.Duration) {
	m.tell("STOPPING=1", "STATUS=Shutting down; waiting for receivers to settle messages",
		fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (deadline+5*time.Second).Microseconds()))
}
