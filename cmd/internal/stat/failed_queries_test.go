package stat

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
)

var errQuery = errors.New("the query has failed")

// failingAt makes the nth request to an agent fail, counted from 1.
func failingAt(a *agenttest.Agent, n int) *agenttest.Agent {
	a.Fail = func(*management.Request) error {
		if n--; n == 0 {
			return errQuery
		}
		return nil
	}
	return a
}

func TestQueuesNeedEveryQuery(t *testing.T) {
	o := Options{View: queues, Scope: wholeMesh{}}
	a := queueRouter()
	shownBy(t, o, a)
	for n := range len(a.Asked()) {
		if got := shownBy(t, o, failingAt(queueRouter(), n+1)); !strings.Contains(got, errQuery.Error()) || strings.Contains(got, "jobs") {
			t.Errorf("request %d fails: got %s", n+1, got)
		}
	}
}

// An empty list of problems is an all-clear only if every router has also said whom it misses, or is Qpid Dispatch, which cannot.
func TestAllClearNeedsEveryQuery(t *testing.T) {
	o := Options{View: Problems, Scope: wholeMesh{}}
	router := func(current bool) *agenttest.Agent {
		a := sluice()
		a.Tables["problem"] = &agenttest.Table{Attributes: []string{"kind", "text"}}
		a.Tables["router"] = rows(map[string]any{"id": "A"})
		if current {
			a.Tables["router"] = rows(map[string]any{"unreachableRouters": []any{}})
			a.Tables["stoppedRouter"] = &agenttest.Table{Attributes: []string{"id", "since"}}
		}
		return a
	}
	for _, current := range []bool{false, true} {
		a := router(current)
		sameValues(t, "no failure", "", shownBy(t, o, a))
		for n := range len(a.Asked()) {
			if got := shownBy(t, o, failingAt(router(current), n+1)); !strings.Contains(got, errQuery.Error()) {
				t.Errorf("current %v, request %d fails: got %q", current, n+1, got)
			}
		}
	}
}

func TestDiagnoseReportsAFailedQuery(t *testing.T) {
	if text, err := Diagnose(t.Context(), []Router{{Node: failingAt(queueRouter(), 1)}}, "jobs", "1"); text != "" || !errors.Is(err, errQuery) {
		t.Errorf("got %q, %v", text, err)
	}
}

func TestSenderWaitSearchesOnlySmallRouters(t *testing.T) {
	for _, c := range []struct {
		links, failing int
		reason         string
		want           Wait
	}{
		{maxSearchedLinks, 0, "dead-letter", Wait{Connection: "7", DeadLetters: "failed"}},
		{1, 0, "durable-job", Wait{Connection: "7", Durable: true}},
		{maxSearchedLinks + 1, 0, "durable-job", Wait{}},
		{1, 1, "durable-job", Wait{}},
		{1, 2, "durable-job", Wait{}},
	} {
		a := sluice()
		a.Tables["router"] = rows(map[string]any{"linkCount": int64(c.links)})
		a.Tables["router.link"] = rows(map[string]any{"linkName": "own", "connectionId": "7", "waitReason": c.reason, waitsForAddress: "M0failed"})
		sameValues(t, fmt.Sprint(c), c.want, SenderWait(t.Context(), failingAt(a, c.failing), "own"))
	}
}

func TestWatchShowsOnlyNewLines(t *testing.T) {
	var w Watch
	for _, step := range [][2]string{{"abc", "abc"}, {"bcd", "d"}, {"bcd", ""}, {"def", "ef"}, {"xyz", "xyz"}} {
		var page management.Page
		for _, line := range step[0] {
			page.Rows = append(page.Rows, []any{string(line)})
		}
		w.fresh("A", &page)
		var got strings.Builder
		for _, row := range page.Rows {
			got.WriteString(row[0].(string))
		}
		sameValues(t, step[0], step[1], got.String())
	}
}

func TestPeersNeedAConnectionColumn(t *testing.T) {
	page := &management.Page{Attributes: []string{"linkName"}, Rows: [][]any{{"a"}}}
	peers(t.Context(), sluice(), page, nil)
	sameValues(t, "rows", [][]any{{"a"}}, page.Rows)
}
