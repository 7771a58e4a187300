package forward

import (
	"testing"

	"sluice/links"
)

func TestKeepsBacklog_OnlyAtAnEdgeRouterThatRepeats(t *testing.T) {
	for name, c := range map[string]struct {
		treatment            Treatment
		edge, stopping, want bool
	}{
		"redeliver":              {Treatment{Redeliver: true}, true, false, true},
		"work queue":             {Treatment{WorkQueue: true}, true, false, true},
		"plain address":          {Treatment{}, true, false, false},
		"interior router":        {Treatment{WorkQueue: true}, false, false, false},
		"redeliver at shutdown":  {Treatment{Redeliver: true}, true, true, false},
		"work queue at shutdown": {Treatment{WorkQueue: true}, true, true, true},
	} {
		hooks := Hooks{Active: new(ActiveSet)}
		hooks.Active.stopping.Store(c.stopping)
		if c.edge {
			hooks.Beyond = hop(new(links.Side))
		}
		a := NewAddress("M0q", c.treatment, hooks).lock()
		if a.keepsBacklog() != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
		a.release()
	}
}

func TestHasTooManyReplies(t *testing.T) {
	for limits, want := range map[[2]int64]bool{{0, 0}: false, {1, 0}: true, {0, 1}: true} {
		a := lockedAddress{&Address{waits: new(waiting)}}
		a.waits.count, a.waits.bytes = maxReplies, maxReplyBytes+limits[1]
		if limits[0] > 0 {
			a.waits.count++
		}
		if a.hasTooManyReplies() != want {
			t.Errorf("%d replies of %d bytes: got %t", a.waits.count, a.waits.bytes, !want)
		}
	}
}
