package stat

import (
	"fmt"
	"strings"
	"testing"
)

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

// A limit cuts the list that is shown without one, whether that is sorted or printed as it comes.
func TestLimitShowsTheStartOfTheList(t *testing.T) {
	for _, n := range []int{200, sortedAnyway + 1} {
		var entities []map[string]any
		for i := range n {
			name := fmt.Sprint("a.", (i+7)*13%n)
			entities = append(entities, map[string]any{"name": name, "identity": name, "address": name, "key": "M0" + name})
		}
		a := sluice()
		a.Tables["traffic"], a.Tables["router.address"] = rows(entities...), rows(entities...)
		for _, o := range []Options{{View: traffic}, {View: traffic, Filter: "a.1"}, {View: traffic, Reverse: true}, {View: addresses, Reverse: true}} {
			o.Wide, o.Format = true, CSV
			all := shownBy(t, o, a)
			o.Limit = 3
			if got := shownBy(t, o, a); strings.Count(got, "a.") < 3 || strings.Count(got, "\n") != 4 || !strings.HasPrefix(all, got) {
				t.Errorf("%s of %d, filter %q, reverse %v:\n%swant the start of\n%.200s", o.View.Name, n, o.Filter, o.Reverse, got, all)
			}
		}
	}
}

// Routers list /queues/x as queues/x.
func TestPatternWithLeadingSlash(t *testing.T) {
	var entities []map[string]any
	for _, name := range []string{"myqueues/x", "queues/x", "tenant/queues/x"} {
		entities = append(entities, map[string]any{"name": name, "identity": name, "address": name, "key": "M0" + name})
	}
	a := sluice()
	a.Tables["traffic"], a.Tables["router.address"] = rows(entities...), rows(entities...)
	for _, v := range []*View{traffic, addresses} {
		for pattern, want := range map[string]int{"/queues/x": 2, "/queues/*": 1} {
			got := shownBy(t, Options{View: v, Filter: pattern, Wide: true, Format: CSV}, a)
			if strings.Count(got, "\n") != 1+want || strings.Contains(got, "myqueues") {
				t.Errorf("%s %s: want %d rows in\n%s", v.Name, pattern, want, got)
			}
			if where, exact := v.conditions(pattern); exact || !strings.HasPrefix(where[0].Contains[0], "queues/") {
				t.Errorf("%s %s: the router is asked for %+v, exact %v", v.Name, pattern, where, exact)
			}
		}
	}
}

func TestWatchReadsRowsThatMayRise(t *testing.T) {
	l := Look{Options: Options{Sort: "sent", Limit: 2}, tally: newTally()}
	if s := l.selection(traffic); s.Top != 2+runnersUp || l.collector(traffic).limit != 2 {
		t.Errorf("the router is asked for %+v, and %d rows are shown", s, l.collector(traffic).limit)
	}
}
