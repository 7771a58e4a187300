package forward

import (
	"testing"

	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address/filter"
)

// joinReceiver adds a client's receiver to a.
func joinReceiver(a *Address) *Destination {
	budgets := links.Budgets{Capacity: 100, OutgoingHigh: 1 << 20, OutgoingLow: 1 << 19}
	dest := a.newLink(new(frames.Attach), budgets, links.ClientPeer("A", 0, 0), links.Info{})
	a.dests.add(dest)
	return dest
}

// Without the selection, a receiver would get messages that its filter does not match.
func TestSelection_StaysWhileAFilterIsLeft(t *testing.T) {
	f, err := filter.ParseSelector("k = 1")
	if err != nil {
		t.Fatal(err)
	}
	for _, slow := range []bool{false, true} {
		a := NewAddress("M0q", Treatment{Distribution: Multicast}, Hooks{})
		dest := joinReceiver(a)
		dest.wants = &condition{filter: f}
		la := a.lock()
		la.dests.selection = new(selection)
		la.dests.selection.index(dest, f, 1)
		la.dests.selection.setSlow(dest, slow)
		if la.filtersChanged(false, nil); la.dests.selection == nil {
			t.Fatalf("slow %t: the selection is gone although a filter is left", slow)
		}
		la.dests.selection.index(dest, f, -1)
		if la.filtersChanged(false, nil); la.dests.selection != nil {
			t.Errorf("slow %t: the selection outlives the last filter", slow)
		}
		la.release()
	}
}

// A slow filter is skipped, so its subscription loses messages.
func TestPublishBacklog_SlowsDownOnlyCostlyFilters(t *testing.T) {
	for name, c := range map[string]struct {
		heavy, left bool
		steps       float64
		patience    int64
		want        bool
	}{
		"half of the average":      {true, false, 50, 1, true},
		"cheaper":                  {true, false, 49, 1, false},
		"of a light connection":    {false, false, 400, 1, false},
		"no slow-receiver timeout": {true, false, 400, 0, false},
		"the receiver has left":    {true, true, 400, 1, false},
	} {
		a := NewAddress("M0q", Treatment{Distribution: Balanced, Patience: c.patience}, Hooks{})
		dest := joinReceiver(a)
		if c.left {
			a.dests.remove(dest)
		}
		topics, s := new(Topics), &subscriber{a: a}
		a.topic = &topicState{Topics: topics, subscriber: s}
		heavy := map[*transport.Conn]filterUser{}
		if c.heavy {
			heavy[dest.owner()] = filterUser{dest: dest, steps: 400, filters: 4}
		}
		(&publishBacklog{topics: topics}).slowDown([]sharedFilterUse{{dest, c.steps}}, heavy, 7)
		if s.isSlow() != c.want {
			t.Errorf("%s: slow is %t", name, !c.want)
		}
		if c.want && s.backlog.usage.skippedAt != 7 {
			t.Errorf("%s: no sweep will clear the mark", name)
		}
	}
}

func TestDestination_MaySkipFilters(t *testing.T) {
	for name, c := range map[string]struct {
		summary  *alternatives
		patience int64
		want     bool
	}{
		"receiver":                {nil, 0, false},
		"receiver with a timeout": {nil, 1, true},
		"router":                  {new(alternatives), 0, true},
	} {
		dest := Destination{address: &Address{Treatment: &Treatment{Patience: c.patience}}, wants: &condition{summary: c.summary}}
		if dest.maySkipFilters() != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}

func TestEvaluation_FailsAReceiverOnce(t *testing.T) {
	dest := joinReceiver(NewAddress("M0q", Treatment{Distribution: Multicast}, Hooks{}))
	var e evaluation
	if e.fail([]*Destination{dest, dest}); len(e.failed) != 1 {
		t.Errorf("%d links are to be closed, want 1", len(e.failed))
	}
}

func TestSteps_OfAConnection(t *testing.T) {
	by := new(transport.Conn)
	spendSteps(nil, 1)
	spendSteps(by, -1)
	if spendSteps(by, batchSteps-1); stepsLeft(by) != 1 || stepsLeft(nil) != 0 {
		t.Errorf("%d steps are left, and %d without a connection; want 1 and 0", stepsLeft(by), stepsLeft(nil))
	}
	if spendSteps(by, 2); stepsLeft(by) != 0 {
		t.Errorf("%d steps are left after the last", stepsLeft(by))
	}
}
