package failures

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// sampled returns the reports after five samples, in each of which the counters grow by those of the observations.
func sampled(h *History, growth ...Observation) (reports []Report) {
	sums := make([]Observation, len(growth))
	for i := range 5 {
		for j, o := range growth {
			o.Counts.add(sums[j].Counts)
			sums[j] = o
		}
		reports = h.Sample(sums, at(i), grace)
	}
	return reports
}

func TestThresholds_AreShares(t *testing.T) {
	for name, c := range map[string]struct{ below, above Counts }{
		"rejected": {Counts{Attempts: 100, FailedAttempts: 9, RejectedAttempts: 9}, Counts{Attempts: 100, FailedAttempts: 11, RejectedAttempts: 11}},
		"modified": {Counts{Attempts: 100, FailedAttempts: 39}, Counts{Attempts: 100, FailedAttempts: 41}},
		"lost at once": {
			Counts{Attempts: 1000, FailedAttempts: 9, LostAttempts: 9, LostAtOnce: 9}, Counts{Attempts: 1000, FailedAttempts: 11, LostAttempts: 11, LostAtOnce: 11},
		},
		"lost":            {Counts{Attempts: 100, FailedAttempts: 89, LostAttempts: 89}, Counts{Attempts: 100, FailedAttempts: 91, LostAttempts: 91}},
		"expired":         {Counts{Delivered: 91, Expired: 9}, Counts{Delivered: 89, Expired: 11}},
		"beside releases": {Counts{Delivered: 11, Modified: 89, Released: 900}, Counts{Delivered: 9, Modified: 91, Released: 900}},
	} {
		for want, growth := range []Counts{c.below, c.above} {
			if got := sampled(new(History), Observation{Subject: Subject{Address: "q"}, Counts: growth}); len(got) != want {
				t.Errorf("%s, %v: got %+v", name, growth, got)
			}
		}
	}
}

func TestReports_AreCompleteAndSorted(t *testing.T) {
	var h History
	if !h.Quiet() {
		t.Error("an empty history is not quiet")
	}
	worker, link := Party{Container: "worker"}, Subject{Address: "a", Link: 2, Connection: 3}
	got := sampled(&h,
		Observation{Subject: Subject{Address: "b"}, Counts: Counts{Delivered: 1, Expired: 2}},
		Observation{Subject: link, Counts: Counts{Attempts: 4, FailedAttempts: 3}, Receiver: worker},
		Observation{Subject: Subject{Address: "_topo/0/A/temp.failing"}, Counts: Counts{Rejected: 2}, Sender: worker},
		Observation{Subject: Subject{Address: "_topo/0/A/temp.healthy"}, Counts: Counts{Delivered: 3}},
	)
	want := []Report{
		{Observation{Subject: Subject{Address: Replies}, Counts: Counts{Delivered: 15, Rejected: 10}, Sender: worker}, "_topo/0/A/temp.failing", AtSenders, at(0)},
		{Observation{Subject: link, Counts: Counts{Attempts: 20, FailedAttempts: 15}, Receiver: worker}, "a", AtReceivers, at(0)},
		{Observation{Subject: Subject{Address: "b"}, Counts: Counts{Delivered: 5, Expired: 10}}, "b", AtSenders, at(0)},
	}
	if diff := cmp.Diff(want, got); diff != "" || h.Quiet() {
		t.Errorf("Quiet is %v; %s", h.Quiet(), diff)
	}
}

// In each interval, messages fail at an address that is never used again.
func TestAddressesWithoutReceivers_AreOneGroup(t *testing.T) {
	for _, c := range []struct {
		growth Counts
		want   int
	}{
		{Counts{Released: 2, Dropped: 1}, 1},
		{Counts{Released: 2}, 0},
		{Counts{Released: 3, Delivered: 1}, 0},
		{Counts{Released: 3, FailedAttempts: 3, Attempts: 3}, 0},
	} {
		var h History
		var got []Report
		for i, name := range []string{"a", "b", "c", "d", "e"} {
			got = h.Sample([]Observation{{Subject: Subject{Address: name}, Counts: c.growth}}, at(i), grace)
		}
		if len(got) != c.want || c.want > 0 && (got[0].Address != Unreceived || got[0].Example != "e") {
			t.Errorf("%v: got %+v", c.growth, got)
		}
	}
	for name, want := range map[string]bool{Replies: true, Unreceived: true, "q": false} {
		if got := (Subject{Address: name}).IsGroup(); got != want {
			t.Errorf("%s: IsGroup is %v", name, got)
		}
	}
}
