package management

import (
	"slices"
	"strings"
	"testing"
)

func TestProblemGroups(t *testing.T) {
	report := func(kind string, rank int32, cause, address, explains any) []any {
		list := []any{}
		if explains != nil {
			list = append(list, explains)
		}
		return []any{"A", kind, nil, false, nil, rank, int64(1), nil, cause, address, address, nil, nil, list, nil}
	}
	with := func(field int, v any) []any {
		return slices.Replace(report("crash", 0, nil, nil, nil), field, field+1, v)
	}
	incident := []any{report("dead-letters", 3, nil, "q", nil), report("full-address", 2, "backlog", "q", nil), report("stuck-receiver", 1, nil, "q", "backlog")}
	var many []any
	for _, address := range []string{"a", "b", "c", "d"} {
		many = append(many, report("full-address", 1, nil, address, nil))
	}
	for _, c := range []struct {
		body   any
		status int32
		want   string
	}{
		{m("reports", []any{}), 200, `{sorted:[],roots:[],entries:[]}`},
		{m("reports", incident), 200, `{sorted:[2,1,0],roots:[2,0],entries:[{members:[2],effects:[0],folded:[],summaries:[]}]}`},
		{m("reports", incident, "selected", true), 200, `{sorted:[0,1,2],roots:[0,1,2],entries:[{members:[1],effects:[],folded:[],summaries:[]},{members:[2],effects:[0],`},
		{m("reports", many), 200, `{members:[3],effects:[],folded:[],summaries:[]}],summaries:[{text:"3 more of this kind",examples:[[1,"b"],[2,"c"],[3,"d"]]}]}]}`},

		{"text", 400, "Body of request must be a map"},
		{m(), 400, "'reports' must be a list"},
		{m("reports", []any{}, "selected", "yes"), 400, "'selected' must be a boolean"},
		{m("reports", []any{incident[0], []any{"A"}}), 400, "Report 1 must be a list of the 15 fields [router kind "},
		{m("reports", []any{"A"}), 400, "Report 0 must be a list"},
		{m("reports", []any{with(1, true)}), 400, "The field 'kind' of report 0 has the wrong type"},
		{m("reports", []any{with(3, "yes")}), 400, "The field 'critical' of"},
		{m("reports", []any{with(6, "now")}), 400, "The field 'since' of"},
		{m("reports", []any{with(13, "x")}), 400, "The field 'explains' of"},
		{m("reports", []any{with(13, []any{true})}), 400, "The field 'explains' of"},
	} {
		status, got, answer := ask(t, NewDesk(newFake(t)), properties("operation=GET-PROBLEM-GROUPS"), c.body)
		if status == statusOK {
			got = strings.NewReplacer("int(", "", ")", "").Replace(show(answer))
		}
		if status != c.status || !strings.Contains(got, c.want) {
			t.Errorf("%v:\ngot  %d %s\nwant %d %s", c.body, status, got, c.status, c.want)
		}
	}
}
