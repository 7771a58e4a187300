package management_test

import (
	"fmt"
	"testing"
	"time"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
	"sluice/tests/harness/slow"
)

func TestDirectoryListsThousandsOfEdgeRouters(t *testing.T) {
	const edges = 2500
	keys := &agenttest.Table{Attributes: []string{"key"}, N: edges, Make: func(i int) []any { return []any{fmt.Sprintf("Hedge-%04d", i)} }}
	self := &agenttest.Table{Attributes: []string{"id", "mode"}, Rows: [][]any{{"A", "interior"}}}
	a := &agenttest.Agent{Nodes: []string{"A"}, Tables: map[string]*agenttest.Table{"router": self, "router.address": keys}}
	if _, got, err := new(management.Client).Directory(a).All(t.Context()); err != nil || len(got) != edges {
		t.Errorf("%d edge routers, %v", len(got), err)
	}
}

// A mesh may have more routers than a session may have links.
func TestIdleLinksAreBounded(t *testing.T) {
	slow.Test(t)
	const agents, kept = 280, 256
	url := routerAt(t)
	c := connect(t, url, 20*time.Second)
	for i := range agents {
		address := fmt.Sprint("agent.", i)
		serve(t, url, &agenttest.Agent{Nodes: []string{"A"}}, address)
		if _, err := management.Routers(t.Context(), c.Node(address, address)); err != nil {
			t.Fatal(err)
		}
	}
	q := management.Query{Type: link, Attributes: []string{"identity"}}
	q.Where = []management.Condition{{Attributes: []string{"owningAddr"}, Contains: []string{"M0agent."}}, {Attributes: []string{"linkDir"}, In: []string{"in"}}}
	links := 0
	for p, err := range q.Run(t.Context(), c.Node("the router", management.Local)) {
		if err != nil {
			t.Fatal(err)
		}
		links += len(p.Rows)
	}
	if links != kept {
		t.Errorf("%d links are attached, want %d", links, kept)
	}
}
