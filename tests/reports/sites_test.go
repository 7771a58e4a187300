package reports

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/web"
	"sluice/router/wire"
	"sluice/router/wire/qd"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// siteSeries returns the values of the series about sites in a scrape, by their names without "sluice_site_".
func siteSeries(t testing.TB, scrape string) map[string]float64 {
	all := make(map[string]float64)
	for line := range strings.Lines(scrape) {
		if rest, found := strings.CutPrefix(strings.TrimSpace(line), "sluice_site_"); found {
			at := strings.LastIndexByte(rest, ' ')
			value, err := strconv.ParseFloat(rest[at+1:], 64)
			must(t, err)
			all[rest[:at]] = value
		}
	}
	return all
}

func (r *rig) scrape(at *bubble.Router) map[string]float64 {
	r.Helper()
	w, began := httptest.NewRecorder(), time.Now()
	web.Handler(web.Options{Metrics: web.NewMetrics(10, at.Inside().Snapshot)}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusOK || time.Since(began) > 0 {
		r.Fatalf("status %d after %v: %s", w.Code, time.Since(began), w.Body)
	}
	return siteSeries(r, w.Body.String())
}

// wantSeries checks that a series at the office exists, and is in a range.
func (r *rig) wantSeries(name string, low, high float64) {
	r.Helper()
	all := r.scrape(r.office)
	if got, has := all[name]; !has || got < low || got > high {
		r.Errorf("want %s from %v to %v, have %v", name, low, high, all)
	}
}

func (r *rig) send(address string, n int, settled bool, edit func(*messaging.Message)) {
	out := r.sender(address)
	for range n {
		must(r, out.Send(message(nil, address, 20, edit), settled))
	}
}

func (r *rig) drain(address string) {
	r.session(r.depot, "worker").MustReceiver(address, raw.ReceiverOptions{Credit: 100})
	wait(15)
}

func TestOfficeServesTheBacklogOfASite(t *testing.T) {
	tenant := func(c *config.Config) {
		for i := range c.Listeners {
			if l := &c.Listeners[i]; l.Role == config.RoleEdge {
				l.MultiTenant, l.PolicyVhost = true, "acme"
			}
		}
	}
	for name, configure := range map[string]func(*config.Config){"plain": nil, "of a tenant": tenant} {
		t.Run(name, func(t *testing.T) {
			o := bubble.Options{Addresses: []config.Address{storedQueue, {Prefix: "memory", WorkQueue: true, AcceptWhen: "queued"}}, Configure: configure}
			withRig(t, o, func(r *rig) {
				r.wantSeries(`waiting{site="depot"}`, 0, 0)
				r.send("memory", 7, false, nil)
				wait(60)
				r.wantSeries(`waiting{site="depot"}`, 7, 7)
				r.wantSeries(`oldest_seconds{site="depot"}`, 53, 60)

				for range 10 { // more than the spool keeps in memory
					r.send("q", 200, false, nil)
				}
				r.drain("memory")
				r.wantSeries(`waiting{site="depot"}`, 2000, 2000)
				r.wantSeries(`stored_jobs{site="depot"}`, 2000, 2000)
				r.wantSeries(`oldest_seconds{site="depot"}`, 17, 24)
				status := r.depot.Inside().Spool.Status()
				r.wantSeries(`spool_bytes{site="depot"}`, float64(status.Bytes), float64(status.Bytes))
				r.wantSeries(`spool_capacity_bytes{site="depot"}`, float64(status.Capacity), float64(status.Capacity))
				if all := r.scrape(r.office); len(all) != 14 {
					r.Errorf("a site has the series %v", all)
				}

				r.drain("q")
				r.wantSeries(`waiting{site="depot"}`, 0, 0)
				r.wantSeries(`oldest_seconds{site="depot"}`, 0, 0)
			})
		})
	}
}

func TestOfficeServesAFailingDisk(t *testing.T) {
	withRig(t, bubble.Options{Addresses: []config.Address{storedQueue}}, func(r *rig) {
		r.depot.Disk().Before(func(string) error { return errors.New("input/output error") })
		r.send("q", 1, false, nil)
		wait(15)
		r.wantSeries(`spool_blocked_queues{cause="failing",site="depot"}`, 1, 1)
		r.wantSeries(`spool_blocked_queues{cause="full",site="depot"}`, 0, 0)
		r.wantSeries(`problems{level="critical",site="depot"}`, 1, 1)
		r.depot.Disk().Before(nil)
		r.drain("q")
		r.wantSeries(`spool_blocked_queues{cause="failing",site="depot"}`, 0, 0)
		r.wantSeries(`problems{level="critical",site="depot"}`, 0, 0)
	})
}

func TestBacklogOfASiteIncludesJobsThatWaitForTheDisk(t *testing.T) {
	withRig(t, bubble.Options{Addresses: []config.Address{storedQueue}}, func(r *rig) {
		r.depot.Disk().SetCapacity(1)
		r.send("q", 5, false, nil)
		wait(15)
		r.wantSeries(`waiting{site="depot"}`, 5, 5)
		r.depot.Disk().SetCapacity(0)
		r.drain("q")
	})
}

func TestSiteBehindASilentLineIsAbsent(t *testing.T) {
	withRig(t, bubble.Options{}, func(r *rig) {
		for range 60 {
			wait(1)
			r.wantSeries(`expected{site="depot"}`, 1, 1)
		}
		r.line.Stall(25 * time.Second)
		wait(15)
		if active, _ := r.office.Inside().Edges.Counts(); active != 1 {
			r.Fatal("the connection has ended, so the test shows nothing")
		}
		if all := r.scrape(r.office); len(all) > 0 {
			r.Errorf("the office still has %v", all)
		}
		wait(20)
		r.wantSeries(`expected{site="depot"}`, 1, 1)
	})
}

func TestLossDuringAnOutageIsReportedAfterIt(t *testing.T) {
	withRig(t, bubble.Options{Addresses: []config.Address{storedQueue}}, func(r *rig) {
		r.wantSeries(`recent_loss{site="depot"}`, 0, 0)
		r.cable.Cut()
		wait(1)
		if all := r.scrape(r.office); len(all) > 0 {
			r.Errorf("the office still has %v", all)
		}
		r.send("q", 2, false, shortLived)
		out := r.sender("")
		for range 3 {
			must(r, out.Send(message(nil, "nowhere", 20, nil), true))
		}
		wait(900)
		r.depot.Join(r.office)
		wait(580)
		r.wantSeries(`lost_total{cause="spool",site="depot"}`, 2, 2)
		dropped := float64(r.depot.Inside().Snapshot().DroppedNoDestination + r.depot.Inside().Snapshot().DroppedTTL)
		r.wantSeries(`lost_total{cause="dropped",site="depot"}`, max(dropped, 3), dropped)
		r.wantSeries(`recent_loss{site="depot"}`, 1, 1)
		wait(40)
		r.wantSeries(`recent_loss{site="depot"}`, 0, 0)
	})
}

func TestSeriesFollowAFailover(t *testing.T) {
	withRig(t, bubble.Options{}, func(r *rig) {
		standby := r.mesh.Add(bubble.Options{}, "standby")
		r.mesh.Join("office", "standby", 1)
		r.depot.Join(standby)
		wait(15)
		if all := r.scrape(standby); len(all) > 0 {
			r.Errorf("both routers serve the site: %v", all)
		}
		r.cable.Cut()
		wait(5)
		if _, has := r.scrape(standby)[`waiting{site="depot"}`]; !has {
			r.Error("the site is absent at its new interior router")
		}
	})
}

// playEdge attaches the links of an edge router, and returns that for heartbeats. An empty id attaches no downlink.
func playEdge(s *raw.Session, id string) (*raw.Sender, error) {
	if id != "" {
		downlink := func(a *frames.Attach) { a.Source.Capabilities = []amqp.Symbol{qd.CapDownlink} }
		if _, err := s.Receiver(id, raw.ReceiverOptions{Attach: downlink}); err != nil {
			return nil, err
		}
	}
	return s.Sender(qd.Heartbeat, raw.SenderOptions{})
}

func TestEdgeRouterReportsOnlyForItself(t *testing.T) {
	withRig(t, bubble.Options{}, func(r *rig) {
		report, long := (&wire.Report{Waiting: 666}).Append(nil), strings.Repeat("x", 128)
		for i, c := range []struct {
			id        string
			heartbeat []byte
		}{
			{"honest", report}, {"depot", report}, {"", report}, {long + "1", report}, {long + "2", report},
			{"old", qd.AppendHeartbeat(nil, 1)}, {"garbled", report[:9]},
		} {
			nc, err := r.office.DialConn(config.RoleEdge, 0)
			must(r, err)
			conn, err := raw.Client(nc, raw.Options{Container: fmt.Sprint("edge-", i), MaxFrame: 16384, Window: 100})
			must(r, err)
			r.Cleanup(conn.Abort)
			out, err := playEdge(conn.MustSession(), c.id)
			if c.id == "depot" && err != nil {
				continue
			}
			must(r, err)
			must(r, out.Send(c.heartbeat, true))
		}
		wait(1)
		var got []string
		for name, value := range r.scrape(r.office) {
			if strings.HasPrefix(name, "waiting") {
				got = append(got, fmt.Sprint(name, value))
			}
		}
		slices.Sort(got)
		if want := []string{`waiting{site="depot"}0`, `waiting{site="honest"}666`}; !slices.Equal(got, want) {
			r.Errorf("the office has %q, want %q", got, want)
		}
	})
}
