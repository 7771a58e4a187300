package deploy

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sluice/router/control/measure"
	"sluice/router/control/web"
	"sluice/router/peer/edges"
	"sluice/router/spool"
	"sluice/router/wire"
)

// series are the metrics that there are, by name, with the values that each label
// has been seen with.
func series(t *testing.T) map[string]map[string][]string {
	t.Helper()
	all := map[string]map[string][]string{"up": {}} // which Prometheus adds
	for line := range strings.Lines(exposition(t)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		line, _, _ = strings.Cut(line, " ")
		name, rest, _ := strings.Cut(line, "{")
		if all[name] == nil {
			all[name] = map[string][]string{}
		}
		for _, pair := range strings.Split(strings.TrimSuffix(rest, "}"), "\",") {
			if label, value, ok := strings.Cut(pair, "="); ok {
				all[name][label] = append(all[name][label], strings.Trim(value, "\""))
			}
		}
	}
	return all
}

// exposition is what /metrics has, of routers that show all there is.
func exposition(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	var problems []measure.Problem
	for _, kind := range measure.ProblemKinds {
		problems = append(problems, measure.Problem{Kind: kind, Name: "n", Peers: []string{"p"}, Part: "crl", Expires: time.Unix(1, 0), Ends: time.Unix(1, 0)})
	}
	for _, s := range []measure.Snapshot{
		{ // a router that is alone
			ByClass: []measure.Class{{Name: "endpoint"}}, ByAddress: []measure.Address{{Name: "a"}}, ByPeer: []measure.Peer{{Container: "c", Role: "normal"}},
			Subscriptions: []measure.Subscription{{Address: "a"}}, RefusalsByKind: map[string]uint64{measure.LinkRefusal: 1},
			Certificates: []measure.Certificate{{Profile: "p"}}, Problems: problems, Flows: []measure.Flow{{RTT: 1}},
		},
		{Mesh: &measure.Mesh{Routers: make([]measure.MeshRouter, 1), Neighbors: make([]measure.Neighbor, 1)}, Edge: &measure.Edge{}},
		{Edge: &measure.Edge{Reports: []edges.Report{{ID: "e", Report: wire.Report{HasSpool: 1}}}}},
		{Edge: &measure.Edge{Uplink: true}, Spool: spool.Status{InUse: true, Queues: []spool.QueueStatus{{Name: "a"}}}},
	} {
		h := web.Handler(web.Options{Metrics: web.NewMetrics(10, func() measure.Snapshot { return s })})
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
		if w.Code != 200 {
			t.Fatal(w.Body)
		}
		all.WriteString(w.Body.String())
	}
	return all.String()
}
