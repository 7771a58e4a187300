package management

import (
	"context"
	"fmt"
	"testing"
)

// fakeRouter answers the requests of a Directory. It is the router A.
type fakeRouter struct {
	mode                        string
	nodes                       any // the answer to GET-MGMT-NODES
	queryErr, nodesErr, readErr error
}

func (f fakeRouter) Call(_ context.Context, r *Request) (*Reply, error) {
	switch r.Operation {
	case "GET-MGMT-NODES":
		return &Reply{Body: f.nodes}, f.nodesErr
	case "READ":
		return &Reply{}, f.readErr
	}
	body := map[string]any{}
	if r.Properties["entityType"] == FullType("router") {
		body = map[string]any{"attributeNames": []any{"id", "mode"}, "results": []any{[]any{"A", f.mode}}}
	}
	return &Reply{Body: body}, f.queryErr
}

func TestRouterIDsInNodeAddresses(t *testing.T) {
	for _, c := range []struct {
		nodes any
		want  string
	}{
		{[]any{"amqp:/_topo/0/A/$management"}, `["A"] <nil>`},
		{[]any{"amqp:/_edge/A/$management"}, "[] <nil>"},
		{[]any{"amqp:/_topo/0/A/other"}, "[] <nil>"},
		{[]any{"amqp:/_topo/0//$management"}, "[] <nil>"},
		{nil, "[] <nil>"},
		{"A", "[] the router has sent an invalid answer to the request GET-MGMT-NODES: it is not a list"},
	} {
		ids, err := Routers(t.Context(), fakeRouter{nodes: c.nodes})
		if got := fmt.Sprintf("%q %v", ids, err); got != c.want {
			t.Errorf("%v: got %s, want %s", c.nodes, got, c.want)
		}
	}
}

// An ID is refused only if the router has said that it does not exist.
func TestDirectoryLookup(t *testing.T) {
	const (
		noRouter = `there is no router "X"; known routers: A`
		silent   = "A cannot be reached: the request came back undelivered"
	)
	notFound, forbidden := &StatusError{Code: 404}, &StatusError{Code: 403}
	for _, c := range []struct {
		router               fakeRouter
		id, asRouter, asEdge string
	}{
		{fakeRouter{readErr: notFound}, "X", noRouter, `there is no edge router "X"; the mesh has no edge routers`},
		{fakeRouter{readErr: notFound}, "A", "<nil>", "A is not an edge router; use --router A"},
		{fakeRouter{}, "X", "X is an edge router; use --edge X", "<nil>"},
		{fakeRouter{readErr: forbidden}, "X", noRouter, "<nil>"},
		{fakeRouter{readErr: notFound, nodesErr: forbidden}, "X", "<nil>", "<nil>"},
		{fakeRouter{readErr: notFound, queryErr: forbidden}, "X", "<nil>", "<nil>"},
		{fakeRouter{readErr: notFound, queryErr: &NoAnswer{Name: "A", Back: true}}, "X", silent, silent},
	} {
		c.router.mode = "interior"
		d := &Directory{here: c.router}
		asRouter, asEdge := fmt.Sprint(d.Router(t.Context(), c.id)), fmt.Sprint(d.Edge(t.Context(), c.id))
		if asRouter != c.asRouter || asEdge != c.asEdge {
			t.Errorf("%+v: got %q and %q", c, asRouter, asEdge)
		}
	}
}

func TestOnlyAMeshCanBeUnlisted(t *testing.T) {
	for mode, want := range map[string]string{
		"standalone": `["A"] <nil>`,
		"interior":   `["A"] the other routers cannot be listed from here: 403 Forbidden`,
	} {
		d := &Directory{here: fakeRouter{mode: mode, nodesErr: &StatusError{Code: 403}}}
		ids, _, err := d.All(t.Context())
		if got := fmt.Sprintf("%q %v", ids, err); got != want {
			t.Errorf("%s: got %s, want %s", mode, got, want)
		}
	}
}
