package edge

import (
	"testing"

	"sluice/amqp"
	"sluice/router/forward/reattach"
)

// The agent attaches a link again without a backoff only if a change of settings has detached it.
func TestReattachRequested(t *testing.T) {
	for err, want := range map[*amqp.Error]bool{
		nil: false,
		amqp.Errorf(amqp.CondDetachForced, "%s", reattach.Err.Description): true,
		amqp.Errorf(amqp.CondNotAllowed, "%s", reattach.Err.Description):   false,
		amqp.Errorf(amqp.CondDetachForced, "detached by management"):       false,
	} {
		if got := reattach.Requested(err); got != want {
			t.Errorf("%v: got %v", err, got)
		}
	}
}
