package mesh

import (
	"testing"

	"sluice/tests/harness"
)

// A router whose id another one has already is refused, both say so, and the
// rest of the network goes on. It is listed as a problem where it was refused. When the other has gone it is welcome.
func TestDuplicateID(t *testing.T) {
	t.Parallel()
	p := distributed(harness.Triangle())
	p.Nodes = append(p.Nodes, harness.Node{Name: "other", ID: "B"})
	p.Trunks = append(p.Trunks, harness.Trunk{From: "other", To: "A"})
	m := harness.Prepare(t, p)
	for _, name := range []string{"A", "B", "C"} {
		m.Start(name)
	}
	mesh := m.Only("A", "B", "C")
	if missing := mesh.WaitTrunks(); missing != "" {
		t.Fatal(missing)
	}
	l := newLoad(t, mesh, "closest/q", "B", "C")
	l.mark()
	other := m.Start("other")
	other.WaitLog("each router must have its own id", 1)
	m.Router("A").WaitLog("each router must have its own id", 1)
	m.Router("A").WaitMetric(`sluice_problems{kind="refused-login"}`, "the other B", func(n float64) bool { return n == 1 })
	reachable(t, m, "A", "B", "C")
	l.gone(t, "duplicate id")
	l.account(t, "duplicate id")
	// It tries again and again, and is a neighbour until A hears who it is.
	if !harness.Eventually(harness.Patience, func() bool { return len(other.Neighbours()) == 0 }) {
		t.Errorf("the second B has neighbours %v", other.Neighbours())
	}
	m.WaitNeighbour("A", "B", 1)
	m.WaitNeighbour("A", "C", 1)
	m.Router("B").Kill()
	reachable(t, m, "A", "other")
	reachable(t, m, "C", "other")
}

// An edge router whose id another one has is refused, and listed as a problem there.
func TestDuplicateID_Edges(t *testing.T) {
	t.Parallel()
	p := harness.Pair().WithEdge("one", "A").WithEdge("two", "A")
	p.Nodes[2].ID, p.Nodes[3].ID = "same", "same"
	m := harness.StartMesh(t, p)
	m.Router("A").WaitLog("each edge router must have its own id", 1)
	m.Router("A").WaitMetric(`sluice_problems{kind="refused-login"}`, "the other edge router", func(n float64) bool { return n == 1 })
}

// Two routers with one id that meet directly refuse each other, alike.
func TestDuplicateID_Neighbours(t *testing.T) {
	t.Parallel()
	p := harness.Plan{
		Nodes:  []harness.Node{{Name: "one", ID: "same"}, {Name: "two", ID: "same"}, {Name: "three"}},
		Trunks: []harness.Trunk{{From: "two", To: "one"}, {From: "three", To: "one"}},
	}
	m := harness.StartMesh(t, p)
	m.Router("one").WaitLog("each router must have its own id", 1)
	m.Router("two").WaitLog("each router must have its own id", 1)
	reachable(t, m, "one", "three")
	for _, name := range []string{"one", "two"} {
		if n := m.Router(name).Neighbours()["same"]; n != 0 {
			t.Errorf("%s has a neighbour with its own id", name)
		}
	}
}
