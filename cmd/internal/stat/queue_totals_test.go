package stat

import (
	"fmt"
	"strings"
	"testing"

	"sluice/cmd/internal/management"
	"sluice/router/address"
)

func TestRouterListIsAbridged(t *testing.T) {
	for ids, want := range map[string]string{"A": "router A", "ABCDE": "routers A, B, C, D, E", "ABCDEFG": "routers A, B, C, D, E and 2 more"} {
		if got := routerList(strings.Split(ids, "")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRowsThatAreNoQueues(t *testing.T) {
	all, _ := address.ParsePattern("#")
	traffic := records("A", &management.Page{Attributes: []string{"address", "dynamic", "linkRouted"}, Rows: [][]any{
		{"jobs", false, false}, {"reply", true, false}, {"routed", false, true}, {"(other addresses)", false, false}, {"(other topics)", false, false},
	}})
	totals, _ := askForQueues(t.Context(), nil, nil, false)
	totals.add(&queueReport{traffic: traffic, sections: []section{{name: "invalid", isQueue: true}, {name: "#", pattern: all, isQueue: true}}})
	if got, want := fmt.Sprint(totals.page(true).Rows), "[[jobs 0 0 0 0 <nil> 0 <nil> true 0 0]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWordsOfAQueueFilter(t *testing.T) {
	for pattern, want := range map[string]string{
		"": "[]", "/jobs/77": "[jobs 77]", "jobs/#": "[jobs]", "*eu.mail?": "[eu mail]", "$Share/billing/orders": "[billing orders]",
		"1/2/3/4/5/6/7": "[1 2 3 4 5 6]",
	} {
		if got := fmt.Sprint(wordsOf(pattern)); got != want {
			t.Errorf("%q: got %s, want %s", pattern, got, want)
		}
	}
}
