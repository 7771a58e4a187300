package stat

import "testing"

// A router may cut a list only if it can sort by what the column shows.
func TestRoutersLimitOnlyWhatTheyCanSort(t *testing.T) {
	for title, want := range map[string]int{"host": 2, "tls": 0, "idle": 0} {
		var l Look
		l.Sort, l.Limit = title, 2
		if s := l.selection(connectors); s.Top != want {
			t.Errorf("sorted by %s: the router is asked for %+v, want a limit of %d", title, s, want)
		}
	}
}
