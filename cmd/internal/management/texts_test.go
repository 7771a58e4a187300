package management

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestWhyARouterCannotBeAsked(t *testing.T) {
	for want, err := range map[string]error{
		"router B did not answer within 1s":                             &NoAnswer{Name: "router B", Timeout: time.Second},
		"router B cannot be reached: the request came back undelivered": &NoAnswer{Name: "router B", Back: true},
		"the router did not answer within 1s; the listener may have multiTenant: yes, which excludes management": &NoAnswer{
			Name: "the router", Timeout: time.Second, Unsent: true,
		},
		`there is no edge router "Z"; the mesh has no edge routers`: &Unknown{Kind: "edge router", ID: "Z"},
		`there is no router "Z"; known routers: a, b, c, d, e, f, g, h, i, j and 2 more`: &Unknown{
			Kind: "router", ID: "Z", Known: strings.Split("abcdefghijkl", ""),
		},
		`there is no router "roma"; known routers: rome, paris; did you mean rome?`: &Unknown{Kind: "router", ID: "roma", Known: []string{"rome", "paris"}},
	} {
		if got := err.Error(); got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	}
}

func TestSelectionInTheBodyOfAQuery(t *testing.T) {
	for _, c := range []struct {
		selection Selection
		want      map[string]any
	}{
		{Selection{}, map[string]any{}},
		{
			Selection{
				Where:   []Condition{{Attributes: []string{"a"}, In: []string{"x"}, Not: true}, {Attributes: []string{"b", "c"}, Contains: []string{"y"}}},
				OrderBy: []string{"-a"}, Top: 5,
			},
			map[string]any{"orderBy": []any{"-a"}, "limit": int64(5), "listed": false, "where": []any{
				map[string]any{"attributes": []any{"a"}, "in": []any{"x"}, "not": true},
				map[string]any{"attributes": []any{"b", "c"}, "contains": []any{"y"}, "not": false},
			}},
		},
	} {
		got := map[string]any{}
		c.selection.addTo(got)
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
