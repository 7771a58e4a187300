package stat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
)

func TestValuesDerivedFromAttributes(t *testing.T) {
	for i, c := range [][2]any{
		{security(recordOf("sslProto", "TLSv1.3")), "none"},
		{security(recordOf("isEncrypted", true)), "TLS"},
		{security(recordOf("isEncrypted", true, "sasl", "GSSAPI")), "Kerberos"},
		{security(recordOf("isEncrypted", true, "sslProto", "TLSv1.3", "sslCipher", "AES")), "TLSv1.3(AES)"},
		{authentication(recordOf("user", "alice")), "none"},
		{authentication(recordOf("isAuthenticated", true, "sasl", "ANONYMOUS")), "anonymous"},
		{authentication(recordOf("isAuthenticated", true, "user", "anonymous", "sasl", "PLAIN")), "anonymous"},
		{authentication(recordOf("isAuthenticated", true, "user", "alice")), "alice"},
		{authentication(recordOf("isAuthenticated", true, "user", "alice", "sasl", "EXTERNAL")), "alice(x.509)"},
		{authentication(recordOf("isAuthenticated", true, "user", "alice", "sasl", "PLAIN")), "alice(PLAIN)"},
		{changed(recordOf("lastTopoChange", int64(0))), nil},
		{changed(recordOf("lastTopoChange", time.Now().Add(time.Hour).Unix())), 0.0},
		{recordOf("explains", []any{"a", int32(1), "b"}).texts("explains"), []string{"a", "b"}},
		{words(float32(1.5)), 1.5},
		{words(map[string]any{"b": true, "a": nil, "c": int32(1000)}), "a=-, b=yes, c=1,000"},
		{string(object(recordOf("a", int32(1), "a", int32(2), "b", nil), "now", nil, nil)), `{"router":"A","time":"now","a":1}` + "\n"},
	} {
		if diff := cmp.Diff(c[1], c[0]); diff != "" {
			t.Errorf("case %d (-want +got):\n%s", i, diff)
		}
	}
}

func TestOrderOfEachKindOfValue(t *testing.T) {
	for _, c := range []struct {
		descending bool
		want       []any
	}{
		{false, []any{true, false, nil}}, {true, []any{false, true, nil}},
		{false, []any{2.0, 10.0, nil}}, {true, []any{"q10", "q2", nil}},
	} {
		got := slices.Clone(c.want)
		slices.Reverse(got)
		slices.SortStableFunc(got, func(a, b any) int { return compare(a, b, c.descending) })
		if !slices.Equal(got, c.want) {
			t.Errorf("got %v, want %v", got, c.want)
		}
	}
}

func TestFrameFitsTheScreen(t *testing.T) {
	for _, c := range []struct {
		width, height int
		want          string
	}{
		{0, 0, "a long title||a row that folds|last|a longer note|"},
		{10, 20, "a long ti…||a row that folds|last|a longer …|"},
		{10, 5, "a long ti…||a row that folds|"},
		{10, 1, "a long ti…|"},
	} {
		var out strings.Builder
		(&Watch{Out: &out}).paint("a long title", "a row that folds\nlast\n", []string{"a longer note"}, c.width, c.height)
		if got, want := strings.ReplaceAll(out.String(), "\x1b[K\n", "|"), "\x1b[H"+c.want+"\x1b[J"; got != want {
			t.Errorf("%d by %d: got %q, want %q", c.width, c.height, got, want)
		}
	}
}

func TestTitleOfAWatch(t *testing.T) {
	w := &Watch{Options: Options{View: links}, Interval: time.Second}
	for n, who := range []string{"no router", "router A", "2 routers"} {
		got := w.title(time.Date(2030, time.January, 31, 12, 0, 0, 0, time.UTC), []Router{{ID: "A"}, {ID: "B"}}[:n])
		if want := "2030-01-31 12:00:00  links of " + who + ", every 1s"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Qpid Dispatch does not name the peers of links. A few are read one by one, many with one query, and none of them twice.
func TestPeersOfAnOlderRouter(t *testing.T) {
	for n, requests := range map[int][]string{2: {"READ", "READ", "READ"}, 20: {"QUERY"}} {
		var connections []map[string]any
		links, want := [][]any{{"gone"}}, [][]any{{"gone", nil}}
		for i := range n {
			id, container := fmt.Sprint(i), fmt.Sprint("client-", i)
			connections = append(connections, map[string]any{"identity": id, "container": container})
			links, want = append(links, []any{id}), append(want, []any{id, container})
		}
		a := &agenttest.Agent{Tables: map[string]*agenttest.Table{"connection": rows(connections...)}}
		var kept any
		for range 2 {
			page := &management.Page{Attributes: []string{"connectionId"}, Rows: slices.Clone(links)}
			kept = peers(t.Context(), a, page, kept)
			if diff := cmp.Diff(want, page.Rows); diff != "" || page.Column(peerContainer) != 1 {
				t.Errorf("%d connections, attributes %q (-want +got):\n%s", n, page.Attributes, diff)
			}
		}
		var asked []string
		for _, r := range a.Asked() {
			asked = append(asked, r.Operation)
		}
		if n > singly {
			asked = slices.Compact(asked) // a query may take several requests
		}
		if !slices.Equal(asked, requests) {
			t.Errorf("%d connections: asked %q, want %q", n, asked, requests)
		}
	}
}

func TestUnsortedRowsEndAtTheLimit(t *testing.T) {
	var got []string
	c := &collector{limit: 2, emit: func(i *item) error { got = append(got, i.cells...); return nil }}
	first, err1 := c.add(&item{cells: []string{"b"}})
	second, err2 := c.add(&item{cells: []string{"a"}})
	if err := c.finish(); err != nil || err1 != nil || err2 != nil || !first || second || c.seen != 2 || !slices.Equal(got, []string{"b", "a"}) {
		t.Errorf("got %q of %d rows, wanted more: %v and %v, errors: %v, %v, %v", got, c.seen, first, second, err1, err2, err)
	}
	if n := c.needed(&View{}); n != 2 {
		t.Errorf("%d rows are needed, want 2", n)
	}
}

func TestSummariesOfCounters(t *testing.T) {
	got := []any{
		rttMillis(recordOf("rttMicroseconds", int64(1201))), rttMillis(recordOf()),
		outcomeSummary(recordOf("underWay", int64(2), "failedAttempts", int64(3))), outcomeSummary(recordOf("underWay", int64(0))),
	}
	if diff := cmp.Diff([]any{1.3, nil, "2 under way, failed attempts: 3", nil}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
