package rig

import (
	"strings"
	"testing"

	"sluice/tests/harness"
)

func TestLeakedGoroutinesAreFound(t *testing.T) {
	before := goroutines()
	stop := make(chan struct{})
	go func() { <-stop }()
	if stacks := leaked(before, 0); len(stacks) != 1 || !strings.Contains(stacks[0], t.Name()) {
		t.Errorf("want the test's goroutine, got %q", stacks)
	}
	close(stop)
	if stacks := leaked(before, harness.Patience); len(stacks) != 0 {
		t.Errorf("after it has ended: %q", stacks)
	}
}
