package web

import (
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"sluice/router/control/measure"
)

func scrapeNameless(m *Metrics) string {
	w := httptest.NewRecorder()
	m.namelessHandler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	return w.Body.String()
}

func TestNamelessMetrics(t *testing.T) {
	var s measure.Snapshot
	fieldNames{}.fill(reflect.ValueOf(&s).Elem(), "")
	s.Services, s.ByAddress[0].Name, s.ByPeer[0].User, s.ByPeer[0].Container = 0, "secret", "secret", "secret"
	s.Edge.Reports[0].ID = "secret"
	s.Problems = []measure.Problem{
		{Kind: measure.StuckReceiver, Name: "secret/1", Peers: []string{"secret"}},
		{Kind: measure.StuckReceiver, Name: "secret/2", Peers: []string{"secret"}},
		{Kind: measure.AbsentSubscription, Name: "secret/3", Since: time.Now().Add(-time.Minute), Ends: time.Now()},
		{Kind: measure.AbsentSubscription, Name: "secret/4", Since: time.Now().Add(-1000 * time.Hour), Ends: time.Now().Add(time.Hour)},
	}
	m := NewMetrics(10, func() measure.Snapshot { return s })
	got := scrapeNameless(m)
	if strings.Contains(got, "secret") || strings.Contains(got, "address=") {
		t.Errorf("the metrics have names:\n%s", got)
	}
	for _, line := range []string{
		`sluice_problem{kind="stuck-receiver"} 1`, "sluice_subscription_absent_seconds 3.6", "sluice_subscription_ends_in_seconds 0\n",
		`sluice_site_problems{level="critical"} `, "sluice_site_oldest_seconds ", "sluice_site_recent_loss ",
		"sluice_deliveries_ingress_total ", "sluice_info{", "sluice_mesh_neighbor_up{", "go_goroutines ", "go_gc_duration_seconds{",
	} {
		if n := strings.Count(got, "\n"+line); n == 0 || (n > 1 && strings.HasPrefix(line, "sluice_")) {
			t.Errorf("%d lines begin with %s", n, line)
		}
	}
	if all := scrape(t, m, "problem{"); strings.Count(all, "secret/") != 4 {
		t.Errorf("the full metrics have %s", all)
	}
}
