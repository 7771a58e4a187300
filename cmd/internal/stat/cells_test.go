package stat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/cmd/internal/management"
)

// recordOf returns a record of router A. The arguments alternate between attribute names and values.
func recordOf(pairs ...any) *Record {
	p := &management.Page{Rows: make([][]any, 1)}
	for i := 0; i < len(pairs); i += 2 {
		p.Attributes, p.Rows[0] = append(p.Attributes, pairs[i].(string)), append(p.Rows[0], pairs[i+1])
	}
	return &records("A", p)[0]
}

func TestComputedCells(t *testing.T) {
	for i, c := range []struct {
		cell   func(*Record) any
		record *Record
		want   any
	}{
		{priority, recordOf("priority", 0), 0.0},
		{priority, recordOf("priority", -1), nil},
		{priority, recordOf(), nil},
		{window, recordOf("sessionWindow", 1<<30-1), float64(1<<30 - 1)},
		{window, recordOf("sessionWindow", 1<<30), nil},
		{window, recordOf(), nil},
		{changed, recordOf("lastTopoChange", 0), nil},
		{changed, recordOf("lastTopoChange", time.Now().Add(time.Hour).Unix()), 0.0},
		{authentication, recordOf("isAuthenticated", true, "sasl", "PLAIN", "user", "alice"), "alice(PLAIN)"},
		{authentication, recordOf("isAuthenticated", true, "sasl", "PLAIN", "user", "anonymous"), "anonymous"},
		{authentication, recordOf("isAuthenticated", true, "sasl", "ANONYMOUS", "user", "alice"), "anonymous"},
		{orOthers("user"), recordOf("others", true), "(others)"},
		{orOthers("user"), recordOf("others", false), nil},
		{orOthers("user"), recordOf("others", true, "user", "alice"), "alice"},
	} {
		if got := c.cell(c.record); got != c.want {
			t.Errorf("row %d, %v = %v: got %#v, want %#v", i, c.record.names, c.record.row, got, c.want)
		}
	}
}

func TestIdleAndWaitingLinks(t *testing.T) {
	for _, c := range []struct {
		attribute     string
		value         any
		idle, waiting bool
	}{
		{"unsettledCount", 0, true, false},
		{"unsettledCount", 1, false, false},
		{"waitsFor", "credit", false, true},
		{"streamWaitsFor", "window", false, false},
		{"deliveriesStuck", 1, false, true},
		{"zeroCreditSeconds", 1, true, true},
	} {
		r := recordOf("linkType", "inter-router", c.attribute, c.value)
		if idle, waiting := betweenRouters(r), waits(r); idle != c.idle || waiting != c.waiting {
			t.Errorf("%+v: got idle %v, waiting %v", c, idle, waiting)
		}
	}
}

func TestOnlyADigitIsAPhase(t *testing.T) {
	for in, want := range map[string]string{"M0a": "a", "M9a": "a", "M/a": "/a", "M:a": ":a"} {
		if got := split(in).address; got != want {
			t.Errorf("%s: got the address %q, want %q", in, got, want)
		}
	}
}

func TestMissingValuesSortLast(t *testing.T) {
	for _, c := range []struct {
		a, b                  any
		ascending, descending int
	}{
		{1.0, 2.0, -1, 1},
		{1.0, nil, -1, -1},
		{nil, 1.0, 1, 1},
		{nil, nil, 0, 0},
	} {
		if up, down := compare(c.a, c.b, false), compare(c.a, c.b, true); up != c.ascending || down != c.descending {
			t.Errorf("%+v: got %d and %d", c, up, down)
		}
	}
}

func TestRateNeedsTwoSamples(t *testing.T) {
	start := time.Unix(1000, 0)
	later := start.Add(2 * time.Second)
	sent := of(count, "sent", "sent")
	columns := []*Column{&sent}
	for _, c := range []struct {
		firstAt       time.Time
		firstIdentity string
		first, second any
		want          any
	}{
		{start, "1", 10, 30, 10.0},
		{start, "2", 10, 30, nil},
		{later, "1", 10, 30, nil},
		{time.Time{}, "1", 10, 30, nil},
		{start, "1", nil, 30, nil},
		{start, "1", 0, nil, nil},
		{start, "1", 10, 9, nil},
	} {
		before, now := newTally(), newTally()
		before.at["A"], now.at["A"] = c.firstAt, later
		before.note(nil, columns, recordOf("identity", c.firstIdentity, "sent", c.first))
		if got := now.note(before, columns, recordOf("identity", "1", "sent", c.second))[0]; got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestOnlyEarlierDaysGetADate(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2026, time.March, day, hour, 0, 0, 0, time.UTC) }
	for _, c := range []struct {
		then, now time.Time
		want      string
	}{
		{at(1, 1), at(1, 23), "01:00"},
		{at(1, 23), at(2, 10), "23:00"},
		{at(1, 23), at(2, 11), "1 March 23:00"},
	} {
		if got := clock(c.then, c.now); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestProblemHeading(t *testing.T) {
	for _, c := range []struct {
		colour, critical bool
		want             string
	}{
		{false, true, "CRITICAL: a (router A)"},
		{true, true, "\x1b[31mCRITICAL\x1b[0m: a (router A)"},
		{true, false, "WARNING: a (router A)"},
	} {
		if got := problemLines(recordOf("heading", "a", "critical", c.critical), &Options{Colour: c.colour})[0]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRoutersLimitOnlyViewsThatKeepAllRows(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*View)
		want   int
	}{
		"unchanged": {func(*View) {}, 2},
		"keep":      {func(v *View) { v.keep = waits }, 0},
		"causes":    {func(v *View) { v.causes = true }, 0},
		"latest":    {func(v *View) { v.latest = true }, 0},
	} {
		v := *connectors
		c.change(&v)
		l := Look{Options: Options{Sort: "host", Limit: 2}}
		if got := l.selection(&v).Top; got != c.want {
			t.Errorf("%s: the router is asked for %d rows, want %d", name, got, c.want)
		}
	}
}

func TestFiltersThatRoutersCanApply(t *testing.T) {
	for _, c := range []struct {
		typ, names, exactAttribute string
		want                       string
	}{
		{"connection", "host", "", "1 conditions, exact true"},
		{"connection", "", "", "0 conditions, exact false"},
		{"connection", "host", "identity", "0 conditions, exact false"},
		{"connection", "host unknown", "", "0 conditions, exact false"},
		{"connection", "host properties", "", "0 conditions, exact false"},
		{"connector", "openProperties", "", "0 conditions, exact false"},
		{"router.link", "linkType", "", "1 conditions, exact true"},
		{"router.link", "linkName", "", "1 conditions, exact false"},
	} {
		v := View{typ: c.typ, names: strings.Fields(c.names), exact: func(string) string { return c.exactAttribute }}
		where, exact := v.conditions("a")
		if got := fmt.Sprintf("%d conditions, exact %v", len(where), exact); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
