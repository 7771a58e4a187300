package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// Two neighbours send lists of 10 MB at once, first to a small router and then through it. It holds one at a time,
// says so, and all routers learn all lists.
func TestMemoryLimit_ListsOfAddresses(t *testing.T) {
	slow.Bulk(t)
	synctest.Test(t, func(t *testing.T) {
		const names, nameBytes = 2500, 4000
		o := bubble.Options{Limits: config.Default("test").Listeners[0].Limits}
		m := bubble.NewMesh(t, o, "A", "B", "D")
		o.MemoryLimit = 48_000_000
		small, n := m.Add(o, "M"), &filterNet{Mesh: m, t: t}
		m.SetLink(&bubble.Link{RTT: 10 * time.Millisecond, Bandwidth: 100_000_000})
		var logs []*numberLog
		for _, id := range []string{"A", "B"} {
			s := n.session(m.Router(id))
			for i := range names {
				s.MustReceiver(fmt.Sprintf("%s%0*d", id, nameBytes, i), rawclient.ReceiverOptions{Name: fmt.Sprint(i)})
			}
			logs = append(logs, logNumbers(s, "orders/"+id, rawclient.ReceiverOptions{Credit: 10}))
		}
		wait(1)
		dropped := func(p measure.Problem) bool {
			return p.Kind == measure.AddressLimit && strings.Contains(p.Text, "memory for routing messages") && len(p.Peers) == 1
		}
		for _, joins := range [][][2]string{{{"M", "A"}, {"M", "B"}}, {{"D", "M"}}} {
			for _, pair := range joins {
				m.Join(pair[0], pair[1], 1)
			}
			peak := int64(0)
			for range 80 {
				time.Sleep(100 * time.Millisecond)
				synctest.Wait()
				peak = max(peak, small.Memory().Charged())
			}
			reported := slices.ContainsFunc(small.Inside().Problems(), dropped)
			if peak < names*nameBytes || peak > small.Memory().Limit() || !reported {
				t.Errorf("%v: %d of %d bytes were charged; reported: %v", joins, peak, small.Memory().Limit(), reported)
			}
			s := n.session(m.Router(joins[0][0]))
			for i, id := range []string{"A", "B"} {
				out := s.MustSender("orders/"+id, rawclient.SenderOptions{Name: id})
				wait(1)
				for end := time.Now().Add(20 * time.Second); out.Credit() == 0 && time.Now().Before(end); {
					wait(1) // a router that is short of memory paces its requests for lists
				}
				if out.Credit() == 0 {
					t.Fatalf("%v: no credit for a receiver at %s", joins, id)
				}
				n.check(out.Send(keyed(7, 10), false))
				wait(1)
				logs[i].want(t, "a receiver at "+id, 7)
			}
		}
		wait(12)
		if found := small.Inside().Problems(); slices.ContainsFunc(found, dropped) {
			t.Errorf("problems: %+v", found)
		}
		if charged := small.Memory().Charged(); charged > small.Memory().Limit()/2 {
			t.Errorf("%d bytes are still charged", charged)
		}
	})
}
