package rig

import (
	"fmt"
	"net/http"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness"
)

// Run runs the tests of a package for TestMain and returns the exit status. It
// fails if goroutines outlive the tests: a client that is left running takes CPU
// and memory from every test after its own.
func Run(m *testing.M) int {
	defer harness.Cleanup()
	before := goroutines()
	if status := m.Run(); status != 0 {
		return status // a test that failed may not have stopped its clients
	}
	http.DefaultClient.CloseIdleConnections()
	if stacks := leaked(before, harness.Patience/3); len(stacks) > 0 {
		fmt.Fprintf(os.Stderr, "FAIL: %d goroutines outlived the tests:\n\n%s\n", len(stacks), strings.Join(stacks[:min(len(stacks), 10)], "\n\n"))
		return 1
	}
	return 0
}

// leaked returns the stacks of goroutines that are not in before and do not end within the timeout.
func leaked(before map[string]string, timeout time.Duration) (stacks []string) {
	harness.Eventually(timeout, func() bool {
		stacks = nil
		for id, stack := range goroutines() {
			// The signal handler never ends once something has started it.
			if before[id] == "" && !strings.Contains(stack, "os/signal.loop") {
				stacks = append(stacks, stack)
			}
		}
		return len(stacks) == 0
	})
	return stacks
}

// goroutines returns the stacks of all goroutines by id, up to a total of 4 MiB.
func goroutines() map[string]string {
	buf := make([]byte, 4<<20)
	stacks := map[string]string{}
	for stack := range strings.SplitSeq(string(buf[:runtime.Stack(buf, true)]), "\n\n") {
		id, _, _ := strings.Cut(stack, " [")
		stacks[id] = stack
	}
	return stacks
}
