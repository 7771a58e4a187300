package manage

import (
	"os/exec"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// A connection that has timed out lingers on a real socket, which the simulated network does not reproduce.
func TestQueuesAreIncompleteWhileALostEdgeConnectionLingers(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "shutdownTimeoutSeconds: 1"
	plan.Between = "idleTimeoutSeconds: 3"
	plan.Proxied = true
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	stat := func(args ...string) (string, error) {
		args = append([]string{"stat", "--url", "amqp://" + m.Addr("A")}, args...)
		out, err := exec.Command(harness.Path(t), args...).CombinedOutput()
		return string(out), err
	}
	m.Proxy("E-A").Freeze()
	reported := harness.Eventually(harness.Patience, func() bool {
		if out, err := stat("queues", "--timeout", "300ms"); err == nil {
			t.Fatalf("the answer counts as complete:\n%s", out)
		}
		problems, _ := stat("problems")
		return strings.Contains(problems, "Router E is lost")
	})
	if !reported {
		t.Error("the edge router has not timed out")
	}
}
