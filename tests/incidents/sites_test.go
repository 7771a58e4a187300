package incidents

import (
	"net/url"
	"slices"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/raw"
)

// Prometheus scrapes only the office.
func TestOfficeShowsASite(t *testing.T) {
	m := harness.StartMesh(t, harness.Plan{
		Nodes: []harness.Node{{Name: "oslo"}, {
			Name: "depot", Edge: true, Self: "spoolDirectory: " + t.TempDir(),
			Entities: "address {\n prefix: jobs\n workQueue: true\n acceptWhen: stored\n}\n",
		}},
		Trunks: []harness.Trunk{{From: "depot", To: "oslo"}},
	})
	w := startPrometheus(t, m.Only("oslo"))
	want := func(query string, series int) {
		t.Helper()
		var reply struct {
			Status string
			Data   struct{ Result []any }
		}
		if !harness.Eventually(harness.Patience, func() bool {
			w.ask("query?query="+url.QueryEscape(query), &reply)
			return reply.Status == "success" && len(reply.Data.Result) == series
		}) {
			t.Fatalf("want %d series for %s, have %+v", series, query, reply)
		}
	}
	const backlog = `sluice_site_stored_jobs{site="depot"} == 30 and sluice_site_oldest_seconds > 0 and sluice_site_spool_bytes > 0`
	out := dial(t, m.Addr("depot"), "scanner").MustSession().MustSender("jobs", raw.SenderOptions{})
	for range 30 {
		must(t, out.Send(raw.Data([]byte("pallet")), false))
	}
	must(t, out.WaitSettled(30))
	must(t, out.Detach())
	want(backlog, 1)

	m.Router("depot").Stop()
	want(`{__name__=~"sluice_site_.*"}`, 0)
	want(`ALERTS{alertname="SluiceSiteVanished",alertstate="firing"}`, 1)
	if got := w.alerts()["SluiceSiteVanished"]; !slices.Equal(got, []string{"site depot no longer reports its figures"}) {
		t.Errorf("the alert says %q", got)
	}

	m.Start("depot")
	want(backlog, 1)
	want(`ALERTS{alertname="SluiceSiteVanished"}`, 0)
}
