package trace

import (
	"strings"
	"testing"
)

// A receiver that is too slow is neither missing, nor is its selector the cause.
func TestSlowReceiverIsTheCause(t *testing.T) {
	for _, selector := range []string{"", "n = 1"} {
		slow := &Step{Kind: Receiver, Name: "idle", Status: Skipped, Reason: TooSlow, Selector: selector}
		r := (&walk{Root: &Step{Kind: Router, Name: "A", Steps: []*Step{slow}}}).finish()
		if r.Result != Released || !strings.Contains(r.Summary, "receiver idle is skipped as too slow") {
			t.Errorf("selector %q: %s", selector, r.Summary)
		}
	}
}

// A broker counts only where the path ends.
func TestWaypointIsNoReceiver(t *testing.T) {
	step := func(kind string, below ...*Step) *Step { return &Step{Kind: kind, Status: Delivered, Steps: below} }
	for _, test := range []struct {
		steps []*Step
		count int
		want  string
	}{
		{[]*Step{step(Broker, step(Address, step(Receiver)))}, 1, "It can reach 1 receiver."},
		{[]*Step{step(Broker, &Step{Kind: Omitted, Count: 3})}, 3, "It can reach 3 receivers."},
		{[]*Step{step(Broker, step(Broker, &Step{Kind: Address}))}, 1, "It can reach 1 broker."},
		{[]*Step{step(Broker), step(Receiver), step(Receiver)}, 3, "It can reach 2 receivers and 1 broker."},
	} {
		r := (&walk{Root: &Step{Kind: Router, Steps: test.steps}}).finish()
		if r.Receivers != test.count || !strings.HasSuffix(r.Summary, test.want) {
			t.Errorf("got %d, %q; want %d, %q", r.Receivers, r.Summary, test.count, test.want)
		}
	}
}
