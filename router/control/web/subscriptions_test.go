package web

import (
	"strings"
	"testing"

	"sluice/router/control/measure"
)

// The series are bounded, and neither fall nor jump when a receiver leaves.
func TestSubscriptionSeries(t *testing.T) {
	list := []measure.Subscription{
		{ID: "1", Address: "a/#", Receivers: 1, Matched: 10, Unmatched: 5},
		{ID: "2", Address: "a/#", Receivers: 1, Matched: 20},
		{ID: "3", Address: "b", Share: "s", Receivers: 3, Matched: 2},
		{ID: "4", Address: "temp", Temporary: true, Receivers: 1, Unmatched: 99},
	}
	m := NewMetrics(1, func() measure.Snapshot { return measure.Snapshot{Subscriptions: list} })
	scrape(t, m, "")
	list = list[1:]
	list[0].Matched++
	got := scrape(t, m, "")
	for _, line := range []string{
		`subscription_messages_total{address="a/#",result="matched",share=""} 31`,
		`subscription_messages_total{address="a/#",result="unmatched",share=""} 5`,
		`subscription_messages_total{address="other",result="matched",share=""} 2`,
		`subscription_messages_total{address="other",result="unmatched",share=""} 99`,
		`subscription_receivers{address="other",share=""} 4`,
	} {
		if !strings.Contains(got+";", line+";") {
			t.Fatalf("no %s in\n%s", line, got)
		}
	}
}
