package forward

import (
	"fmt"
	"testing"

	"sluice/router/address/subscription"
)

func TestIsolationListsABoundedNumberOfTopics(t *testing.T) {
	var x isolation
	for i := range 10_000 {
		x.add(fmt.Sprintf("t/%0126d", i), 1)
	}
	x.add(fmt.Sprintf("t/%0126d", 0), 5)
	listed, unlisted := x.matching(&subscription.Spec{Address: "t/#"}), x.unlisted.Load()
	if listed != 4101 || unlisted != 5904 {
		t.Errorf("%d messages are listed and %d are not, want 4101 and 5904", listed, unlisted)
	}
}
