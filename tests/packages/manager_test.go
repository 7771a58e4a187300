//go:build linux

package packages

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sluice/tests/harness"
)

const (
	unitFile = "/usr/lib/systemd/system/sluice.service"
	// router is the user for the service, as systemd makes one up for DynamicUser.
	router = 61184
)

// A manager does for the unit of sluice what systemd would do. The scripts of packages reach it by
// the command systemctl.
type manager struct {
	*machine
	news *net.UnixConn // what the router says of itself

	mu      sync.Mutex
	asked   []string // what the scripts have asked for
	process *exec.Cmd
	done    chan struct{} // closed when the process has ended
	log     bytes.Buffer
}

const askedAt = "/run/systemd/asked"

// An answer is what systemctl prints, and its exit status.
type answer struct {
	Text   string
	Status int
}

// askManager is the command systemctl of the machine.
func askManager(args []string) int {
	conn, err := net.Dial("unix", askedAt)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer conn.Close()
	var a answer
	if err := errors.Join(json.NewEncoder(conn).Encode(args), json.NewDecoder(conn).Decode(&a)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Print(a.Text)
	return a.Status
}

// newManager gives a machine a service manager.
func newManager(t testing.TB, m *machine) *manager {
	t.Helper()
	s := &manager{machine: m}
	must(t, os.MkdirAll(m.root+"/run/systemd/system", 0o755))
	os.Remove(m.root + "/usr/sbin/policy-rc.d") // it forbids services, in containers
	self, err := os.ReadFile("/proc/self/exe")
	must(t, err)
	os.Remove(m.root + "/usr/bin/systemctl")
	must(t, os.WriteFile(m.root+"/usr/bin/systemctl", self, 0o755))
	s.news, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: m.root + "/run/systemd/notify", Net: "unixgram"})
	must(t, err)
	must(t, os.Chmod(m.root+"/run/systemd/notify", 0o777))
	asked, err := net.Listen("unix", m.root+askedAt)
	must(t, err)
	served := make(chan struct{})
	go func() {
		defer close(served)
		for {
			conn, err := asked.Accept()
			if err != nil {
				return
			}
			var args []string
			json.NewDecoder(conn).Decode(&args)
			json.NewEncoder(conn).Encode(s.systemctl(args))
			conn.Close()
		}
	}()
	t.Cleanup(func() {
		asked.Close()
		<-served
		s.stop()
		s.news.Close()
		if t.Failed() {
			t.Logf("asked for: %q\nlog of the router:\n%s", s.asked, &s.log)
		}
	})
	return s
}

// systemctl answers a command.
func (s *manager) systemctl(args []string) answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	args = slices.DeleteFunc(args, func(a string) bool { return strings.HasPrefix(a, "-") && a != "--now" })
	s.asked = append(s.asked, strings.Join(args, " "))
	var err error
	switch strings.Join(args, " ") {
	case "daemon-reload":
	case "preset sluice.service": // Debian's presets enable everything
		wants := s.root + "/etc/systemd/system/multi-user.target.wants"
		err = errors.Join(os.MkdirAll(wants, 0o755), os.Symlink(unitFile, wants+"/sluice.service"))
	case "is-enabled sluice.service":
		if _, err := os.Lstat(s.root + "/etc/systemd/system/multi-user.target.wants/sluice.service"); err != nil {
			return answer{"disabled\n", 1}
		}
		return answer{"enabled\n", 0}
	case "is-active sluice.service":
		if s.process == nil {
			return answer{Status: 3}
		}
	case "start sluice.service":
		err = s.start()
	case "stop sluice.service", "disable --now sluice.service":
		err = s.stop()
	case "try-restart sluice.service":
		if s.process != nil {
			err = errors.Join(s.stop(), s.start())
		}
	case "reload sluice.service":
		err = s.reload()
	default:
		err = errors.New("the stand-in for systemd does not know this")
	}
	if err != nil {
		return answer{fmt.Sprintf("%s: %v\n", strings.Join(args, " "), err), 1}
	}
	return answer{}
}

// unit returns the values that the unit has for a key.
func (s *manager) unit(key string) (values []string) {
	text, err := os.ReadFile(s.root + unitFile)
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), key+"="); ok {
			values = append(values, value)
		}
	}
	return values
}

// service returns a command that runs as the unit says: its user is not root, and has the
// capabilities that the unit names.
func (s *manager) service(line string) *exec.Cmd {
	cmd := s.command(strings.Fields(line)...)
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET=/run/systemd/notify")
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: router, Gid: router}
	for _, name := range strings.Fields(strings.Join(s.unit("AmbientCapabilities"), " ")) {
		cmd.SysProcAttr.AmbientCaps = append(cmd.SysProcAttr.AmbientCaps, map[string]uintptr{
			"CAP_NET_BIND_SERVICE": unix.CAP_NET_BIND_SERVICE, "CAP_DAC_READ_SEARCH": unix.CAP_DAC_READ_SEARCH,
		}[name])
	}
	return cmd
}

// start returns when the router has said that it is ready, as Type=notify wants it.
func (s *manager) start() error {
	if s.process != nil {
		return nil
	}
	if kind := s.unit("Type"); !slices.Equal(kind, []string{"notify"}) {
		return fmt.Errorf("the unit has the type %q", kind)
	}
	logs := filepath.Join(s.root, "var/log/sluice")
	if err := errors.Join(os.MkdirAll(logs, 0o700), os.Chown(logs, router, router)); err != nil {
		return err
	}
	cmd := s.service(s.unit("ExecStart")[0])
	out, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	cmd.Stdout = cmd.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	done := make(chan struct{})
	s.process, s.done = cmd, done
	go func() {
		io.Copy(&s.log, out)
		cmd.Wait()
		close(done)
	}()
	return s.await("READY=1")
}

// await returns when the router says what is expected.
func (s *manager) await(news string) error {
	deadline := time.Now().Add(harness.Patience)
	for b := make([]byte, 4096); ; {
		s.news.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
		n, err := s.news.Read(b)
		if slices.Contains(strings.Split(string(b[:n]), "\n"), news) {
			return nil
		}
		select {
		case <-s.done:
			return fmt.Errorf("the router has ended: %v", s.process.ProcessState)
		default:
		}
		if err != nil && time.Now().After(deadline) {
			return fmt.Errorf("the router does not say %s", news)
		}
	}
}

// stop ends the router in order.
func (s *manager) stop() error {
	if s.process == nil {
		return nil
	}
	cmd := s.process
	s.process = nil
	cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-s.done:
	case <-time.After(harness.Patience):
		cmd.Process.Kill()
		<-s.done
	}
	if !cmd.ProcessState.Success() {
		return fmt.Errorf("the router has ended with %v", cmd.ProcessState)
	}
	return nil
}

// reload runs one command after the other, until one fails.
func (s *manager) reload() error {
	if s.process == nil {
		return errors.New("it does not run")
	}
	for _, line := range s.unit("ExecReload") {
		line = strings.ReplaceAll(line, "$MAINPID", fmt.Sprint(s.process.Process.Pid))
		if out, err := s.service(line).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", line, err, out)
		}
	}
	return errors.Join(s.await("RELOADING=1"), s.await("READY=1"))
}

// logs waits for text in the router's log, which lags behind what the router does.
func (s *manager) logs(text string) bool {
	return harness.Eventually(harness.Patience, func() bool { return strings.Contains(s.log.String(), text) })
}
