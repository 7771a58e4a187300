package mesh

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"sluice/tests/harness/slow"
)

// settledMesh returns a ring of sluice routers with random chords and costs, some time after its start.
func settledMesh(t *testing.T, seed uint64, routers int) *sim {
	s := newSim(t, seed)
	s.lives = coarseInstance
	ring(s, routers)
	for i := range routers {
		s.connect(routerName(i), routerName((i+2+s.rng.IntN(routers-3))%routers), 1+s.rng.IntN(3))
	}
	s.converge(10 * time.Second)
	s.run(4 * s.nodes["R00"].engine.fluxInterval())
	clear(s.sent)
	return s
}

func routerName(i int) string { return fmt.Sprintf("R%02d", i) }

func TestTree_EachRouterGetsOneCopy(t *testing.T) {
	slow.Test(t)
	for seed, routers := range []int{6, 10, 10, 40} {
		s := settledMesh(t, uint64(seed), routers)
		parallel := 0
		for _, n := range s.nodes {
			for _, to := range n.engine.self.neighbors {
				parallel += min(len(to.links), treeCopies) - 1
			}
		}
		const deltas = 50
		for i := range deltas {
			s.localAdd("R01", fmt.Sprint("M0", i))
			s.run(50 * time.Millisecond)
		}
		s.converge(0)
		if got := s.sent[OpcodeMAU]; got < deltas*(routers-1) || got > deltas*(routers-1+parallel/2) || s.sent[OpcodeMAR] > 0 {
			t.Errorf("%d routers: %d deltas cost %v", routers, deltas, s.sent)
		}
	}
}

func compactDelta(keys int) *Message {
	delta := &MAU{ID: "A", MobileSeq: 300, Add: []string{}, Del: []string{"M0gone"}, Hints: []int{}}
	for i := range keys {
		delta.Add, delta.Hints = append(delta.Add, fmt.Sprint("M0reply.", i)), append(delta.Hints, i%TreatmentStandIn)
	}
	return NewMessage("A", mobileToAll, delta).Passed("B").compacted(delta)
}

func TestCompactDelta(t *testing.T) {
	for keys, limit := range map[int]int{0: 25, 1: 35, 40: 550} {
		want := compactDelta(keys)
		b := want.Append(nil)
		want.compact = false
		if got, err := Decode(b); err != nil || !reflect.DeepEqual(got, want) || len(b) > limit {
			t.Errorf("%d keys take %d bytes, and come back as %+v, %v", keys, len(b), got, err)
		}
		for n := range b {
			if m, err := Decode(b[:n]); err == nil {
				t.Errorf("%d of %d bytes are read as %+v", n, len(b), m)
			}
		}
	}
	if compactDelta(1000).compact {
		t.Error("a large delta is compact")
	}
}

// What is accepted in the compact form must be valid in the usual one, in which older routers get it.
func TestCompactDelta_RefusesInvalidUTF8(t *testing.T) {
	for place, spoil := range map[string]func(*Message){
		"added key":   func(m *Message) { m.Body.(*MAU).Add[0] += "\xff" },
		"removed key": func(m *Message) { m.Body.(*MAU).Del[0] += "\xff" },
		"origin":      func(m *Message) { m.Trace[0] += "\xff" },
		"trace":       func(m *Message) { m.Trace[1] += "\xff" },
	} {
		m := compactDelta(1)
		spoil(m)
		if got, err := Decode(m.Append(nil)); err == nil {
			t.Errorf("an invalid %s is read as %+v", place, got)
		}
	}
}

// A neighbour that has not said that it reads compact deltas gets the usual form, also when it has restarted as such.
func TestTree_CompactOnlyWhereUnderstood(t *testing.T) {
	s := newSim(t, 1)
	s.lives = coarseInstance
	s.add("A")
	s.add("B")
	s.add("C")
	s.connect("A", "B", 1)
	last := s.connect("B", "C", 1)
	compact := map[string]bool{}
	s.loses = func(from *simNode, m *Message) bool {
		if delta, is := m.Body.(*MAU); is && !delta.Absolute {
			compact[from.id] = m.compact
		}
		return false
	}
	for _, older := range []bool{false, true} {
		if older {
			s.stop("C")
			s.config.MaxAddresses = smallAddresses
			s.add("C")
			s.heal(last)
		}
		s.run(20 * time.Second)
		s.localAdd("A", fmt.Sprint("M0", older))
		if s.converge(100 * time.Millisecond); !compact["A"] || compact["B"] == older {
			t.Errorf("C is older: %t; compact deltas are sent by %v", older, compact)
		}
	}
}

func TestTree_OneRAFollowsManyDeltas(t *testing.T) {
	s := settledMesh(t, 1, 10)
	advertised := map[int64]bool{}
	s.loses = func(_ *simNode, m *Message) bool {
		if ra, is := m.Body.(*RA); is && ra.ID == "R01" {
			advertised[ra.MobileSeq] = true
		}
		return false
	}
	for i := range 100 {
		s.localAdd("R01", fmt.Sprint("M0", i))
		s.run(30 * time.Millisecond)
	}
	if s.run(2 * time.Second); len(advertised) != 1 || !advertised[100] {
		t.Errorf("RAs with the numbers %v", advertised)
	}
}

// Each link, and each router, is lost in turn with a delta under way.
func TestTree_RepairsAfterAChangeOfTheTopology(t *testing.T) {
	slow.Test(t)
	const routers = 8
	for victim := range 3*routers - 1 {
		for _, after := range []time.Duration{-3 * time.Millisecond, 100 * time.Microsecond, 700 * time.Microsecond} {
			s := settledMesh(t, uint64(victim), routers)
			s.localAdd("R00", "M0q")
			s.run(s.nodes["R00"].engine.cfg.MobileDelay + after)
			if victim < len(s.edges) {
				s.cut(s.edges[victim])
			} else {
				s.stop(routerName(1 + victim - len(s.edges)))
			}
			s.converge(400 * time.Millisecond)
		}
	}
}

func TestTree_RepairsALostDelta(t *testing.T) {
	s := settledMesh(t, 1, 8)
	s.loses = func(_ *simNode, m *Message) bool { delta, is := m.Body.(*MAU); return is && !delta.Absolute }
	s.localAdd("R00", "M0q")
	s.converge(s.nodes["R00"].engine.fluxInterval() + 500*time.Millisecond)
}

// A router of an older release limits what the others admit, for as long as it is there.
func TestTotals_FollowTheSmallestRouter(t *testing.T) {
	s := settledMesh(t, 1, 6)
	check := func(own, all int64) {
		t.Helper()
		s.run(time.Second)
		if _, limit := s.nodes["R03"].engine.Totals(); limit[0] != own || limit[2] != all {
			t.Errorf("limits %v, want %d and %d", limit, own, all)
		}
	}
	check(1_000_000, 16_000_000)
	s.config.MaxAddresses = smallAddresses
	s.add("old")
	s.connect("old", "R00", 1)
	check(smallAddresses, smallKeys)
	s.stop("old")
	check(1_000_000, 16_000_000)
}

// In a large mesh, next hops follow each change at once, however long the valid origins wait.
func TestNextHops_ComeFirst(t *testing.T) {
	slow.Test(t)
	s := settledMesh(t, 1, 40)
	n := s.nodes["R00"]
	n.engine.routesAt = s.now.Add(time.Minute)
	before := n.routes
	lost := before.Routers[0].NextHop
	s.stop(lost)
	s.run(200 * time.Millisecond)
	if !n.routes.Provisional || len(n.routes.Routers) != len(before.Routers)-1 {
		t.Fatalf("provisional: %t, with %d routers", n.routes.Provisional, len(n.routes.Routers))
	}
	for _, r := range n.routes.Routers {
		if r.NextHop == lost || !r.ValidOrigins.Has(SelfNumber) {
			t.Errorf("route %+v", r)
		}
	}
	s.run(time.Minute)
	if s.converge(0); n.routes.Provisional {
		t.Error("the routes stay provisional")
	}
	s.checkForwarding()
}
