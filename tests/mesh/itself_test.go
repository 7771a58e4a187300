package mesh

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// Routers that share a configuration find a connector in it that leads to themselves. They say so once and try no more.
func TestConnectorToTheRouterItself(t *testing.T) {
	t.Parallel()
	port := harness.FreePort(t)
	r := harness.Start(t, fmt.Sprintf("router {\n mode: interior\n id: A\n}\nlistener {\n host: 127.0.0.1\n port: 0\n}\n"+
		"listener {\n role: inter-router\n host: 127.0.0.1\n port: %d\n}\nconnector {\n name: pod-0\n role: inter-router\n host: 127.0.0.1\n port: %d\n}\n", port, port))
	r.WaitLog("the router does not use this connector: the connection leads back to this router", 1)
	out, err := exec.Command(harness.Path(t), "manage", "query", "connector", "connectionStatus", "connectionMsg", "--url", r.URL()).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "The router does not use this connector: the connection leads back to this router") {
		t.Errorf("%v\n%s", err, out)
	}
	r.Stop()
	if n := strings.Count(r.Log(), "Connection Opened"); n > 3 || strings.Contains(r.Log(), "SERVER (warning)") || strings.Contains(r.Log(), "connection failed") {
		t.Errorf("%d connections:\n%s", n, r.Log())
	}
}

// Behind a balancer the first connection may lead to the router itself, and the next one to another.
func TestConnectorToABalancer(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, "router {\n mode: interior\n id: B\n}\nlistener {\n role: inter-router\n host: 127.0.0.1\n port: 0\n}\n")
	own := harness.FreePort(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	go func() {
		for to := fmt.Sprint("127.0.0.1:", own); ; to = b.Addr() {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			go func() { io.Copy(out, in); out.Close() }()
			go func() { io.Copy(in, out); in.Close() }()
		}
	}()
	a := harness.Start(t, fmt.Sprintf("router {\n mode: interior\n id: A\n}\nlistener {\n host: 127.0.0.1\n port: 0\n http: yes\n}\nlistener {\n role: inter-router\n host: 127.0.0.1\n port: %d\n}\n"+
		"connector {\n role: inter-router\n host: 127.0.0.1\n port: %d\n}\n", own, l.Addr().(*net.TCPAddr).Port))
	a.WaitLog(`router "B" is a neighbour`, 1)
}
