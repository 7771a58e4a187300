package tap

import "testing"

func TestSearchLeavesTheMessagePathAlone(t *testing.T) {
	var ts Taps
	search, watch := &tap{id: 1, request: request{Find: "x"}}, &tap{id: 2, request: request{Address: "q"}}
	if err := ts.add(search); err != nil || ts.Switch.Load() != nil {
		t.Errorf("a search observes messages; the error is %v", err)
	}
	if err := ts.add(watch); err != nil || ts.Switch.Load() == nil {
		t.Errorf("a tap beside it observes none; the error is %v", err)
	}
}
