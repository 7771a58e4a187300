package brokers

import (
	"os/exec"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// RabbitMQ's own client works unchanged through a router, and manages queues over it.
//
//ci:clients
func TestRabbit4(t *testing.T) {
	program := harness.Program(t, "tests/brokers/rabbitmq")
	r := sharedRabbit(t)
	for _, p := range places() {
		t.Run(p.name, func(t *testing.T) {
			m := p.start(t, r.connector("guest")+routes(" connection: rabbit", "management", "queues"), routes("", "management", "queues"))
			waitForRoute(t, m.Addr(p.client), "/queues/kept")
			out, err := exec.CommandContext(ctx(t), program, m.Addr(p.client)).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "ok") {
				t.Fatalf("%v\n%s", err, out)
			}
		})
	}
}
