package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/tests/harness/bubble"
)

// The first site dials nobody, and no longer holds the CA. It is cut off while a rotation ends, so it keeps presenting a
// certificate that its neighbour refuses, until that neighbour tells it.
func TestSites_FirstSiteMissesTheEndOfARotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{})
		m.Enroll()
		a, b := m.Add(bubble.Options{}, "A"), m.Add(bubble.Options{}, "B")
		cable := m.Join("A", "B", 1)
		m.Settle()
		orPanic(m.Dir("A").Move(t.Context(), "B"))
		m.Settle()
		orPanic(m.Dir("B").StartRotation(t.Context()))
		wait(3)
		cable.Cut()
		if left := orPanic(m.Dir("B").FinishRotation(t.Context(), false)); len(left.Sites) != 1 {
			t.Fatalf("the sites that have not confirmed are %v, want A", left.Sites)
		}
		m.Join("A", "B", 1)
		wait(20)
		a.Receiver("in", "q", 1)
		m.Soon()
		b.Sender("out", "q")
	})
}
