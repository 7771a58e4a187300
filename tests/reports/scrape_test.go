package reports

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"sluice/router/wire"
	"sluice/tests/harness"
	"sluice/tests/raw"
)

// BenchmarkScrape times a request for /metrics at a router process with 1,000 scripted edge routers, each of which has a spool.
func BenchmarkScrape(b *testing.B) {
	const sites, seriesOfSite = 1000, 14
	port := harness.FreePort(b)
	listener := fmt.Sprintf("listener {\n host: 127.0.0.1\n port: %d\n role: edge\n}\n", port)
	m := harness.StartMesh(b, harness.Plan{Nodes: []harness.Node{{Name: "office", Entities: listener}}})
	var heartbeats []*raw.Sender
	for i := range sites {
		id := fmt.Sprint("warehouse-", i)
		c, err := raw.Dial(fmt.Sprint("127.0.0.1:", port), raw.Options{Container: id, MaxFrame: 16384, Window: 100})
		must(b, err)
		b.Cleanup(c.Abort)
		out, err := playEdge(c.MustSession(), id)
		must(b, err)
		heartbeats = append(heartbeats, out)
	}
	report := (&wire.Report{Waiting: 1790, HasSpool: 1, StoredJobs: 1790, SpoolBytes: 1 << 20, SpoolCapacity: 10 << 30}).Append(nil)
	sendReports := func() {
		for _, out := range heartbeats {
			must(b, out.Send(report, true))
		}
	}
	scrape := func() string {
		reply, err := http.Get("http://" + m.Web("office") + "/metrics")
		must(b, err)
		defer func() { _ = reply.Body.Close() }()
		text, err := io.ReadAll(reply.Body)
		must(b, err)
		return string(text)
	}
	sendReports()
	harness.Eventually(harness.Patience, func() bool { return len(siteSeries(b, scrape())) == sites*seriesOfSite })
	for b.Loop() {
		text := scrape()
		b.StopTimer()
		if n := len(siteSeries(b, text)); n != sites*seriesOfSite {
			b.Fatalf("the scrape has %d series about sites", n)
		}
		b.ReportMetric(float64(len(text)), "bytes")
		sendReports()
		b.StartTimer()
	}
}
