package summary

import (
	"fmt"
	"testing"
)

// A change costs a scan one part, also while a receiver without a filter suspends the summary.
func TestScanVisitsOnlyChangedParts(t *testing.T) {
	var (
		layout  Layout
		tracker Tracker
	)
	key := func(i int) string { return fmt.Sprintf("%0600d", i) }
	scan := func(everything bool) (visits int, u Update) {
		s := tracker.Scan(MaxBytes)
		if everything {
			s.Everything()
		}
		s.Include(&layout, nil)
		u, _ = s.Finish(MaxBytes)
		return s.visits, u
	}
	var parts []*Part
	for i := range 500 {
		parts = append(parts, layout.Add(key(i)))
	}
	scan(false)
	for i := range 20 {
		parts[7*i].Touch()
		suspended, changes := i >= 10, 2
		if suspended {
			changes = 1
		}
		if visits, u := scan(suspended); visits != 1 || len(u.Changes) != changes || u.Complete == suspended {
			t.Fatalf("change %d: %d visits, %d changes, complete %t", i, visits, len(u.Changes), u.Complete)
		}
	}
	if visits, u := scan(false); visits != 10 || len(u.Changes) != 10 || !u.Complete {
		t.Errorf("after the suspension: %d visits, %d changes, complete %t", visits, len(u.Changes), u.Complete)
	}
}

func (l *Layout) countParts() (n int) {
	for p := l.newest; p != nil; p = p.older {
		n++
	}
	return n
}
