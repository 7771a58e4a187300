package interop

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/steady"
)

// The routers of a mesh of Qpid Dispatch are replaced one at a time, by what "sluice migrate" makes of their
// configurations, and then replaced back. No message is lost that a sender was told is accepted, and no router
// crashes while the consumers of a link route come and go.
//
// QDROUTERD names the program. No package that tests could install has it, so the test is skipped without it in CI, too.
func TestReplaceQpidDispatch(t *testing.T) {
	qdrouterd := os.Getenv("QDROUTERD")
	if qdrouterd == "" {
		harness.Summarize(t, "optional, not run: replacing Qpid Dispatch (set QDROUTERD)")
		t.Skip("QDROUTERD does not name the router of Qpid Dispatch")
	}
	dir, sluice := t.TempDir(), harness.Path(t)
	names := []string{"A", "B", "C", "D"}
	clients, routers, edges := map[string]int{}, map[string]int{}, map[string]int{}
	for _, name := range names {
		clients[name], routers[name], edges[name] = harness.FreePort(t), harness.FreePort(t), harness.FreePort(t)
	}
	section := func(kind, role string, port int) string {
		return fmt.Sprintf("%s {\n  host: 127.0.0.1\n  port: %d\n  role: %s\n}\n", kind, port, role)
	}
	broker := startBacklog(t)
	route := "linkRoute {\n  prefix: backlog\n  direction: out\n}\n"
	atBroker := "connector {\n  name: broker\n  host: 127.0.0.1\n  port: " + broker + "\n  role: route-container\n}\n" +
		strings.Replace(route, "}", "  connection: broker\n}", 1)
	old := func(name string) string { return filepath.Join(dir, name+".conf") }
	for name, rest := range map[string]string{
		"A": section("listener", "inter-router", routers["A"]) + section("listener", "edge", edges["A"]) + route,
		"B": section("listener", "inter-router", routers["B"]) + section("listener", "edge", edges["B"]) + section("connector", "inter-router", routers["A"]) + route,
		"C": section("connector", "inter-router", routers["A"]) + section("connector", "inter-router", routers["B"]) + atBroker,
		"D": section("connector", "edge", edges["A"]) + section("connector", "edge", edges["B"]) + route,
	} {
		mode := "interior"
		if name == "D" {
			mode = "edge"
		}
		text := "router {\n  id: " + name + "\n  mode: " + mode + "\n  workerThreads: 2\n}\n" + section("listener", "normal", clients[name]) + rest
		must(t, os.WriteFile(old(name), []byte(text), 0o600))
		out, err := exec.Command(sluice, "migrate", old(name), "--to", filepath.Join(dir, name)).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}

	running := map[string]*exec.Cmd{}
	stop := func(name string) {
		if conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", clients[name])); err != nil {
			t.Errorf("%s (%s) has crashed: %v", name, running[name].Path, err)
		} else {
			conn.Close()
		}
		running[name].Process.Signal(syscall.SIGTERM)
		running[name].Wait()
	}
	start := func(name string, replaced bool) {
		cmd := exec.Command(qdrouterd, "-c", old(name))
		if replaced {
			cmd = exec.Command(sluice, "run", "-c", filepath.Join(dir, name, "sluice.conf"))
		}
		must(t, cmd.Start())
		running[name] = cmd
		for begun := time.Now(); ; time.Sleep(10 * time.Millisecond) {
			c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", clients[name]))
			if err == nil {
				c.Close()
				return
			}
			if time.Since(begun) > harness.Patience {
				t.Fatalf("%s does not listen: %v", name, err)
			}
		}
	}
	t.Cleanup(func() {
		for _, cmd := range running {
			cmd.Process.Kill()
		}
	})
	for _, name := range names {
		start(name, false)
	}

	url := func(name string) string { return fmt.Sprintf("amqp://127.0.0.1:%d", clients[name]) }

	// Some clients know two routers, and take the other one when they have lost a connection. Proton and rhea wait for theirs.
	either := func(a, b string) func() string {
		var n atomic.Int32
		return func() string {
			if n.Add(1)%2 == 0 {
				return url(b)
			}
			return url(a)
		}
	}
	all := []*steady.Clients{
		steady.Start("one", either("A", "B"), either("D", "C")),
		steady.Start("two", either("D", "A"), either("B", "C")),
	}
	ends := []func(){
		startSteady(t, "proton", proton(t), url("A"), url("D")),
		startSteady(t, "rhea", rhea(t), url("C"), url("B")),
	}
	ends = append(ends, startVisits(t, url("A")), startVisits(t, url("D")))
	for _, replaced := range []bool{true, false} {
		for _, name := range names {
			time.Sleep(1500 * time.Millisecond) // of traffic
			stop(name)
			start(name, replaced)
		}
	}
	time.Sleep(2 * time.Second)
	for _, c := range all {
		c.End(t)
	}
	for _, end := range ends {
		end()
	}
	for _, name := range names {
		stop(name)
	}
}
