package web

import (
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"sluice/router/control/measure"
	"sluice/router/peer/admission"
)

// scrape reads the series of a snapshot that begin with a prefix.
func scrape(t *testing.T, m *Metrics, prefix string) string {
	t.Helper()
	w := httptest.NewRecorder()
	m.handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if w.Code != 200 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	var lines []string
	for line := range strings.Lines(w.Body.String()) {
		if strings.HasPrefix(line, "sluice_"+prefix) {
			lines = append(lines, strings.TrimSpace(strings.TrimPrefix(line, "sluice_")))
		}
	}
	return strings.Join(lines, "; ")
}

func want(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// The busiest addresses have series of their own, temporary ones never.
func TestAddressSeries(t *testing.T) {
	s := measure.Snapshot{Ingress: 112, Egress: 100, ByAddress: []measure.Address{
		{Name: "busy", In: 100, Out: 90, Waiting: 3, Gate: 1, Consumers: 1},
		{Name: "idle", In: 2},
		{Name: "temp.1", Temporary: true, In: 1000},
		{Name: "less", In: 10, Out: 10},
	}}
	m := NewMetrics(2, func() measure.Snapshot { return s })
	want(t, scrape(t, m, "address_deliveries_total"), `address_deliveries_total{address="busy",direction="in"} 100; address_deliveries_total{address="busy",direction="out"} 90; `+
		`address_deliveries_total{address="less",direction="in"} 10; address_deliveries_total{address="less",direction="out"} 10; `+
		`address_deliveries_total{address="other",direction="in"} 2; address_deliveries_total{address="other",direction="out"} 0`)
	want(t, scrape(t, m, "address_gate"), `address_gate{address="busy"} 1; address_gate{address="less"} 0`)
	want(t, scrape(t, m, "address_waiting{"), `address_waiting{address="busy"} 3; address_waiting{address="less"} 0; address_waiting{address="other"} 0`)
	want(t, scrape(t, m, "series_folded"), `series_folded{by="address"} 2; series_folded{by="connection"} 0`)
}

// Names come from peers: whatever they are, they make labels, and none collides
// with that of the others.
func TestHostileLabels(t *testing.T) {
	long := strings.Repeat("ä", 200)
	s := measure.Snapshot{
		Ingress: 4, PeersAll: measure.Peer{BytesIn: 100},
		ByAddress: []measure.Address{{Name: "other", In: 1}, {Name: "a\xff\x00", In: 1}, {Name: long + "1", In: 1}, {Name: long + "2", In: 1}},
		ByPeer:    []measure.Peer{{Container: "other", Role: "normal"}, {Container: "\xc3", User: "u\"\n\\", Role: "normal", BytesIn: 1}, {Container: long, Role: "edge"}},
	}
	m := NewMetrics(10, func() measure.Snapshot { return s })
	got := scrape(t, m, "address_deliveries_total")
	if !utf8.ValidString(got) || strings.Count(got, long[:maxLabel]+"…") != 2 || !strings.Contains(got, `address="other",direction="in"} 1`) || !strings.Contains(got, `direction="in"} 2`) {
		t.Error(got)
	}
	want(t, scrape(t, m, "connection_open{container=\"other\""), `connection_open{container="other",role="normal",user=""} 0`)
	want(t, scrape(t, m, "connection_bytes_total{container=\"other\",direction=\"in\",role=\"\""), `connection_bytes_total{container="other",direction="in",role="",user=""} 99`)
}

// A counter that is read lower than before, because something was on its way from
// one place to another, stays where it was.
func TestCountersStay(t *testing.T) {
	s := measure.Snapshot{Ingress: 10, Outcomes: measure.Outcomes{Accepted: 5}, ByClass: []measure.Class{{Name: "endpoint", Carried: admission.Carried{In: admission.Volume{Deliveries: 7}}}}}
	m := NewMetrics(10, func() measure.Snapshot { return s })
	scrape(t, m, "")
	s.Ingress, s.Accepted, s.ByClass[0].In.Deliveries = 9, 6, 3
	want(t, scrape(t, m, "deliveries_ingress_total"), "deliveries_ingress_total 10")
	want(t, scrape(t, m, `deliveries_outcomes_total{outcome="accepted"}`), `deliveries_outcomes_total{outcome="accepted"} 6`)
	want(t, scrape(t, m, `class_deliveries_total{class="endpoint",direction="in"}`), `class_deliveries_total{class="endpoint",direction="in"} 7`)
}

// Measuring costs something. Of many who ask at the same time, all get an answer, and share one that is as new as their question.
func TestScrapesAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		measured := 0
		m := NewMetrics(10, func() measure.Snapshot {
			measured++
			time.Sleep(time.Second)
			return measure.Snapshot{Connections: measured}
		})
		ask := func(answer string) { want(t, scrape(t, m, "connections "), answer) }
		go ask("connections 1")
		synctest.Wait()
		for range 10 {
			go ask("connections 2")
		}
		time.Sleep(3 * time.Second)
		ask("connections 3")
	})
}

func TestDroppedForFailedDelivery(t *testing.T) {
	m := NewMetrics(2, func() measure.Snapshot { return measure.Snapshot{DroppedNoDestination: 2, DroppedFailed: 3} })
	const series = `deliveries_dropped_total{cause="delivery-failed"}`
	want(t, scrape(t, m, series), series+" 3")
}
