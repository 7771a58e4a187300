package web

import (
	"flag"
	"net/http/httptest"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/router/control/measure"
)

var update = flag.Bool("update", false, "write the files in testdata")

// fieldNames maps the numbers that it has put into a struct to the names of their fields.
type fieldNames map[float64]string

// fill gives each number in v a value of its own, each string the name of its field, and each slice one element.
func (names fieldNames) fill(v reflect.Value, name string) {
	n := 100_000 + len(names)
	switch {
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				names.fill(value, strings.TrimPrefix(name+"."+field.Name, "."))
			}
		}
		return
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		names.fill(v.Elem(), name)
		return
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		names.fill(v.Index(0), name)
		return
	case v.Kind() == reflect.String:
		v.SetString(name[strings.LastIndex(name, ".")+1:])
	case v.Type() == reflect.TypeFor[time.Duration]():
		v.SetInt(int64(n) * int64(time.Second))
	case v.CanInt() || v.CanUint() || v.CanFloat():
		v.Set(reflect.ValueOf(n).Convert(v.Type()))
	}
	names[float64(n)] = name
}

// The file testdata/series.txt says which field of a snapshot each series reports.
func TestEachSeriesReportsItsField(t *testing.T) {
	var s measure.Snapshot
	names := fieldNames{}
	names.fill(reflect.ValueOf(&s).Elem(), "")
	s.Services, s.Problems, s.Subscriptions, s.Unmatched, s.SubscriptionLost = 0, nil, nil, 0, 0
	s.Mesh.Joined, s.Edge.Uplink, s.Edge.Active = true, true, true
	s.Certificates[0].NotAfter, s.LastCrash.Time = time.Unix(11, 0), time.Unix(12, 0)
	s.AutoLinks, s.RefusalsByKind = map[string]int{"failed": 13}, map[string]uint64{"link": 14}

	w := httptest.NewRecorder()
	NewMetrics(10, func() measure.Snapshot { return s }).handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	got := ""
	for line := range strings.Lines(w.Body.String()) {
		series, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		ours := strings.HasPrefix(series, "sluice_") || strings.HasPrefix(series, "qdr_")
		measured := strings.HasPrefix(series, "sluice_memory_bytes") || series == "sluice_measurement_seconds" // not from the snapshot
		if !ours || measured || value == "0" || strings.Contains(series, `"other"`) {
			continue
		}
		if n, _ := strconv.ParseFloat(value, 64); names[n] != "" {
			value = names[n]
		}
		got += series + " " + value + "\n"
	}
	const path = "testdata/series.txt"
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(want) != got {
		t.Errorf("%s differs; -update writes it (-want +got):\n%s", path, cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")))
	}
}

func TestSeriesOfProblems(t *testing.T) {
	certificate := func(end int64) measure.Problem {
		return measure.Problem{Kind: measure.CertificateEnds, Name: "tls", Part: "ca", Expires: time.Unix(end, 0)}
	}
	m := NewMetrics(10, func() measure.Snapshot {
		return measure.Snapshot{Problems: []measure.Problem{
			certificate(20), certificate(10), certificate(30),
			{Kind: measure.RefusedLogin, Name: "guessed", Peers: []string{"10.0.0.1"}},
			{Kind: measure.StuckReceiver, Name: "q", Peers: []string{"app"}}, {Kind: measure.StuckReceiver, Others: 5},
		}}
	})
	want(t, scrape(t, m, "problem{"), `problem{kind="certificate",name="tls",peer=""} 1; `+
		`problem{kind="refused-login",name="",peer="10.0.0.1"} 1; problem{kind="stuck-receiver",name="q",peer="app"} 1`)
	want(t, scrape(t, m, `problems{kind="stuck-receiver"}`), `problems{kind="stuck-receiver"} 6`)
	want(t, scrape(t, m, "expiring"), `expiring_end_seconds{part="ca",profile="tls"} 10`)
}

func TestSeriesOfAbsentSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		absent := func(name string, seconds time.Duration, ends time.Time) measure.Problem {
			return measure.Problem{Kind: measure.AbsentSubscription, Name: name, Since: time.Now().Add(-seconds * time.Second), Ends: ends}
		}
		s := measure.Snapshot{Problems: []measure.Problem{
			absent("declared", 90, time.Time{}), absent("twin", 70, time.Now().Add(230*time.Second)), absent("twin", 20, time.Now()),
		}}
		m := NewMetrics(10, func() measure.Snapshot { return s })
		want(t, scrape(t, m, "subscription_absent"), `subscription_absent_seconds{name="declared"} 90; subscription_absent_seconds{name="twin"} 70`)
		want(t, scrape(t, m, "subscription_ends"), `subscription_ends_in_seconds{name="twin"} 230`)
	})
}

func TestSeriesOfAnUnconnectedRouter(t *testing.T) {
	s := measure.Snapshot{Mesh: &measure.Mesh{}, Edge: &measure.Edge{Uplink: true}, Flows: []measure.Flow{{Peer: "B"}}}
	m := NewMetrics(10, func() measure.Snapshot { return s })
	all := scrape(t, m, "")
	for _, series := range []string{"mesh_joined 0", `{interior=""} 0`} {
		if !strings.Contains(all, series) {
			t.Errorf("%s is missing from %s", series, all)
		}
	}
}

func TestSeriesOfPeersAreMergedAndFolded(t *testing.T) {
	busy := measure.Peer{Container: "busy", Role: "normal", Open: 2, BytesIn: 50}
	s := measure.Snapshot{ByPeer: []measure.Peer{{Container: "a", Role: "normal", Open: 1}, busy, busy}, PeersAll: measure.Peer{BytesIn: 100}}
	m := NewMetrics(1, func() measure.Snapshot { return s })
	want(t, scrape(t, m, "connection_open"), `connection_open{container="busy",role="normal",user=""} 4; connection_open{container="other",role="",user=""} 1`)
}
