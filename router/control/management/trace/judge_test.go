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
		{[]*Step{step(Broker, step(Address, step(Receiver)))}, 1, "does not exist. If the broker forwards it, it can reach 1 receiver from there."},
		{[]*Step{step(Broker, &Step{Kind: Omitted, Count: 3})}, 3, "it can reach 3 receivers from there."},
		{[]*Step{step(Broker, step(Broker, &Step{Kind: Address}))}, 1, "would be passed to the broker, which may still refuse it, for example if the queue does not exist."},
		{[]*Step{step(Broker), step(Receiver), step(Receiver)}, 3, "can reach 2 receivers and 1 broker, which may still reject or release it."},
	} {
		r := (&walk{Root: &Step{Kind: Router, Steps: test.steps}}).finish()
		if r.Receivers != test.count || !strings.HasSuffix(r.Summary, test.want) {
			t.Errorf("got %d, %q; want %d, %q", r.Receivers, r.Summary, test.count, test.want)
		}
	}
}

func TestSummaryAdmitsWhatIsUnknown(t *testing.T) {
	for _, status := range []Status{Delivered, Waits} {
		root := func(more ...*Step) *Step {
			return &Step{Kind: Router, Steps: append(more, &Step{Kind: Receiver, Status: status})}
		}
		for name, w := range map[string]*walk{
			"complete":       {Root: root()},
			"older router":   {Root: root(), Notes: []string{"router B does not support trace"}},
			"unknown branch": {Root: root(&Step{Kind: Receiver, Status: Unknown})},
		} {
			r := w.finish()
			if r.Result != status || strings.HasPrefix(r.Summary, "As far as its path is known") == (name == "complete") {
				t.Errorf("%s: %s, %q", name, r.Result, r.Summary)
			}
		}
	}
}
