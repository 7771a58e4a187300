package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/links"
	"sluice/router/control/measure"
)

func TestBalancesAddUpToTheTotal(t *testing.T) {
	rejected := func(n uint64) links.BalanceCounts {
		return links.BalanceCounts{Received: n + 1, Ended: [links.Fates]uint64{links.FateRejected: n}}
	}
	s := measure.Snapshot{Balance: rejected(10), Balances: []measure.Balance{{Name: "busy", Ended: rejected(7).Ended}, {Name: "quiet\xff", Ended: rejected(1).Ended}}}
	w := httptest.NewRecorder()
	NewMetrics(1, func() measure.Snapshot { return s }).handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", http.NoBody))
	for _, want := range []string{
		`sluice_messages_total{outcome="rejected"} 10`,
		`sluice_messages_under_way 1`,
		`sluice_address_messages_total{address="busy",outcome="rejected"} 7`,
		`sluice_address_messages_total{address="other",outcome="rejected"} 3`,
	} {
		if !strings.Contains(w.Body.String(), want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
