package java

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/tests/harness"
)

// A runner is the JVM that hosts brokers and scenarios. Server.java describes its protocol.
type runner struct{ *jvm }

var shared struct {
	sync.Mutex
	runner *runner
}

func sharedRunner(t testing.TB) *runner {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.runner == nil {
		shared.runner = &runner{startJVM(t, cheap, "sluice.runner.Server")}
	}
	return shared.runner
}

func stopSharedRunner() {
	if shared.runner != nil {
		shared.runner.kill()
	}
}

// request sends a request and passes each line of the answer to handle. What
// handle returns, unless empty, is sent back.
func (r *runner) request(t testing.TB, handle func(fields []string) string, request ...string) {
	t.Helper()
	conn, err := net.Dial("tcp", "127.0.0.1:"+r.firstLine)
	must(t, err)
	defer func() { must(t, conn.Close()) }()
	lines := bufio.NewScanner(conn)
	for send := strings.Join(request, "\t"); ; {
		must(t, conn.SetDeadline(time.Now().Add(5*harness.Patience)))
		if send != "" {
			_, err := fmt.Fprintln(conn, send)
			must(t, err)
		}
		if !lines.Scan() {
			t.Fatalf("%v: the JVM did not answer: %v", request, lines.Err())
		}
		switch fields := strings.Split(lines.Text(), "\t"); fields[0] {
		case "done":
			return
		case "failed":
			t.Fatalf("%v: %s", request, fields[1])
		default:
			send = handle(fields)
		}
	}
}

// A scenario describes one of the Java programs.
type scenario struct {
	name       string
	disruptive bool // restarts a router or the broker
	addresses  []string
}

// The prefixes of addresses, as in Kind.java.
const (
	routedPrefix    = "orders"
	waypointPrefix  = "invoices"
	elsewherePrefix = "stock"
)

func (s scenario) under(prefix string) []string {
	return slices.DeleteFunc(slices.Clone(s.addresses), func(a string) bool { return !strings.HasPrefix(a, prefix) })
}

func (s scenario) needsBroker() bool {
	return len(s.under(routedPrefix))+len(s.under(waypointPrefix)) > 0
}

// isolated reports whether a scenario needs routers and brokers of its own.
func (s scenario) isolated() bool { return s.disruptive || len(s.under(elsewherePrefix)) > 0 }

func (r *runner) scenarios(t testing.TB) (all []scenario) {
	r.request(t, func(f []string) string {
		all = append(all, scenario{name: f[0], disruptive: f[1] == "true", addresses: strings.Fields(f[2])})
		return ""
	}, "list")
	return all
}

// startBroker starts a broker for the rest of the test and returns its port.
func (r *runner) startBroker(t testing.TB, more ...string) string {
	port := strconv.Itoa(harness.FreePort(t))
	r.request(t, nil, append([]string{"start", port, t.TempDir()}, more...)...)
	t.Cleanup(func() { r.request(t, nil, "stop", port) })
	return port
}

// A report holds a scenario's observations by key.
type report map[string]string

// run runs a scenario, and injects the faults that it asks for.
func (r *runner) run(t testing.TB, name string, d *deployment) report {
	t.Helper()
	observed := report{}
	var proxy *harness.Proxy
	request := []string{"run", name, d.near, d.far}
	if d.brokerPort != "" {
		request = append(request, d.brokerPort)
	}
	r.request(t, func(f []string) string {
		switch f[0] {
		case "observe":
			observed[f[1]] = strings.TrimPrefix(observed[f[1]]+"; "+f[2], "; ")
			return ""
		case "proxy":
			proxy = harness.StartProxy(t, d.near)
			return proxy.Addr()
		case "crash":
			proxy.Reset()
			return "ok"
		case "restart":
			hops, err := strconv.Atoi(f[1])
			must(t, err)
			d.restartRouter(hops)
			return "ok"
		default:
			t.Log(f[1])
			return ""
		}
	}, request...)
	return observed
}
