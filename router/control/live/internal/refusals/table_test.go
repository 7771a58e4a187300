package refusals

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/router/control/measure"
)

func after(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

func TestRow_SumsItsRefusals(t *testing.T) {
	var rec Record
	rec.Add(login("alice", "host:1", "first"), after(0))
	rec.Admitted("alice", "host:2")
	rec.Add(login("alice", "host", "second"), after(1))
	rec.Admitted("bob", "host:3")
	rec.Add(login("alice", "host:4", "last \xff"), after(3))
	rec.Add(login("alice", "host:5", "recorded late"), after(-1))
	want := Row{Refusal: login("alice", "host", "last \uFFFD"), Unresolved: 3, UnresolvedSince: after(1), resolved: 1}
	want.Count, want.Since, want.Last = 4, after(-1), after(3)
	if diff := cmp.Diff([]Row{want}, rec.Rows(after(4)), cmp.AllowUnexported(Row{})); diff != "" {
		t.Error(diff)
	}
	rec.Rows(after(3).Add(Retention))
	for i := range rec.byKind {
		if left := rec.byKind[i].bySource; len(left) > 0 {
			t.Errorf("%v is left after the rows have expired", left)
		}
	}
}

func TestEvictionOrder(t *testing.T) {
	row := func(host string, others bool, since, last int, count uint64) *Row {
		return &Row{Refusal: measure.Refusal{Host: host, Others: others, Since: after(since), Last: after(last), Count: count}}
	}
	order := []*Row{
		row("summary of a host", true, 6, 6, 9), row("", false, 7, 7, 9), row("rare", false, 8, 8, 1), row("frequent", false, 8, 8, 2),
		row("retries", false, 1, 2, 2), row("", true, 0, 0, 1),
	}
	for i := range len(order) - 1 {
		if a, b := order[i], order[i+1]; evictionOrder(a, b) >= 0 {
			t.Errorf("%+v must be evicted before %+v", a, b)
		}
	}
}

func TestFullTable_EvictsTheOldestRows(t *testing.T) {
	var rec Record
	for i := range 257 {
		rec.Add(link(fmt.Sprint("user", i), "host", "q"), after(i))
	}
	rows := rec.Rows(after(257))
	if sum := rows[0]; len(rows) != 192 || !sum.Others || sum.Host != "" || sum.Count != 66 || !sum.Since.Equal(after(0)) || !sum.Last.Equal(after(65)) {
		t.Errorf("%d rows, of which the first is %+v", len(rows), sum)
	}
	if slices.ContainsFunc(rows[1:], func(r Row) bool { return r.Last.Before(after(66)) }) {
		t.Error("an old row is left")
	}
}
