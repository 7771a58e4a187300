package brokers

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// Azure's clients work unchanged through a router, their tokens and answers included: both go over links of one node.
func TestAzure(t *testing.T) {
	if _, err := os.Stat("azure/node_modules/rhea"); err != nil {
		harness.Missing(t, "the library of Azure's clients")
	}
	port := harness.FreePort(t)
	stub := exec.Command("node", "azure/stub.js", fmt.Sprint(port))
	stub.Stderr = os.Stderr
	must(t, stub.Start())
	t.Cleanup(func() { stub.Process.Kill(); stub.Wait() })
	if !harness.Eventually(harness.Patience, func() bool {
		c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			c.Close()
		}
		return err == nil
	}) {
		t.Fatal("the stub does not listen")
	}
	nodes := []string{"$cbs", "orders", "hub"}
	connector := fmt.Sprintf("connector {\n name: azure\n role: route-container\n host: 127.0.0.1\n port: %d\n connectionPerClient: yes\n}\n", port)
	for _, p := range places() {
		t.Run(p.name, func(t *testing.T) {
			m := p.start(t, connector+routes(" connection: azure", nodes...), routes("", nodes...))
			waitForRoute(t, m.Addr(p.client), "orders")
			_, at, _ := strings.Cut(m.Addr(p.client), ":")
			out, err := exec.CommandContext(ctx(t), "node", "azure/clients.js", at).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "ok") {
				t.Fatalf("%v\n%s", err, out)
			}
		})
	}
}

// waitForRoute waits until links to an address lead to the broker.
func waitForRoute(t *testing.T, addr, address string) {
	t.Helper()
	must(t, dial(t, addr).sender(address).Close(ctx(t)))
}
