package network

import (
	"testing"

	"sluice/router/control/mesh"
	"sluice/router/internal/filter"
)

func summaryKeyOf(t testing.TB, selector string) string {
	f, err := filter.ParseSelector(selector)
	if err != nil {
		t.Fatal(err)
	}
	return "M0_$sluice.1/f/B/" + summaryEncoding.EncodeToString(filter.AppendSummary(nil, []*filter.Filter{f})) + "/M0a/b"
}

func summaryNetwork() *Network {
	return &Network{fresh: map[string]struct{}{}, summaries: newSummaries()}
}

// In doubt, a router has no summary.
func TestRemoteSummaries(t *testing.T) {
	one, two := summaryKeyOf(t, "k = 1"), summaryKeyOf(t, "k = 2")
	for name, c := range map[string]struct {
		router           string
		keys             []string
		treatment, spent int
		filters          int
	}{
		"valid":             {"B", []string{one}, mesh.TreatmentFlood, 0, 1},
		"of another router": {"C", []string{one}, mesh.TreatmentFlood, 0, 0},
		"made by a client":  {"B", []string{one}, mesh.TreatmentMulticast, 0, 0},
		"two at a time":     {"B", []string{one, two}, mesh.TreatmentFlood, 0, 0},
		"unreadable":        {"B", []string{"M0_$sluice.1/f/B/AAAA/M0a/b"}, mesh.TreatmentFlood, 0, 0},
		"over budget":       {"B", []string{one}, mesh.TreatmentFlood, maxCompiledBytes, 0},
	} {
		n := summaryNetwork()
		s := &n.summaries
		s.compiledBytes = c.spent
		for _, key := range c.keys {
			n.addSummary(mesh.RemoteAdd{Router: c.router, Key: key, Treatment: c.treatment})
		}
		if got := s.of("M0a/b", []string{"B"}); len(got) != c.filters {
			t.Errorf("%s: filters %v, want %d", name, got, c.filters)
		}
		if got := s.of("M0a/b", []string{"B", "C"}); got != nil {
			t.Errorf("%s: filters %v, but C wants everything", name, got)
		}
	}
}

// A summary that was over budget takes effect when another goes, unless it has gone itself.
func TestRemoteSummaryWaitsForRoom(t *testing.T) {
	n := summaryNetwork()
	s := &n.summaries
	first, second, third := summaryKeyOf(t, "k = 1")+"1", summaryKeyOf(t, "k = 2")+"2", summaryKeyOf(t, "k = 3")+"3"
	n.addSummary(mesh.RemoteAdd{Router: "B", Key: first, Treatment: mesh.TreatmentFlood})
	s.compiledBytes = maxCompiledBytes
	for _, key := range []string{second, third} {
		n.addSummary(mesh.RemoteAdd{Router: "B", Key: key, Treatment: mesh.TreatmentFlood})
	}
	n.compileWaitingSummaries()
	if got := s.omitted(); len(got) != 1 || got[0].Count != 2 || s.of("M0a/b2", []string{"B"}) != nil {
		t.Fatalf("over budget: %+v", got)
	}
	for _, key := range []string{third, first} {
		n.removeSummary(mesh.RemoteRemove{Router: "B", Key: key})
	}
	clear(n.fresh)
	n.compileWaitingSummaries()
	if _, applied := n.fresh["M0a/b2"]; !applied || s.omitted() != nil || len(s.of("M0a/b2", []string{"B"})) != 1 || s.compiledBytes != maxCompiledBytes {
		t.Errorf("with room: %+v", s)
	}
}

// Whatever a key holds, nothing remains of it once it is removed.
func FuzzSummaryKey(f *testing.F) {
	f.Add(summaryKeyOf(f, "k = 1"))
	f.Add("M0_$sluice.1/f/B//")
	f.Fuzz(func(t *testing.T, key string) {
		n := summaryNetwork()
		n.addSummary(mesh.RemoteAdd{Router: "B", Key: key, Treatment: mesh.TreatmentFlood})
		n.removeSummary(mesh.RemoteRemove{Router: "B", Key: key})
		if s := n.summaries; s.compiledBytes != 0 || len(s.remote) != 0 {
			t.Errorf("left over: %+v", s)
		}
	})
}
