package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// The shared subscriptions of an edge router get the messages that were waiting for an uplink when that went.
func TestSharesAtEdgeSurviveTheUplink(t *testing.T) {
	slow.Matrix(t, 5)
	p := path{name: "edge-up", routers: []string{"E", "A"}, configure: withAddressKinds(0)}
	for _, bodyBytes := range []int{100, 15_000, 160 << 10} {
		for variant := range 8 {
			anonymous, presettled, sibling := variant&1 != 0, variant&2 != 0, variant&4 != 0
			name := fmt.Sprintf("%d/anonymous=%v/presettled=%v/sibling=%v", bodyBytes, anonymous, presettled, sibling)
			f := fixture{addressKind: addressKind{target: event}, anonymous: anonymous}
			t.Run(name, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: small, presettled: presettled, rtt: 20 * time.Millisecond}, func(r *run) {
					f.run = r
					f.loseUplink(bodyBytes, sibling)
				})
			})
		}
	}
}

func (f *fixture) loseUplink(bodyBytes int, sibling bool) {
	workers := []*worker{f.worker(f.near, "$share/a/"+event, 100, 0), f.worker(f.near, "$share/b/"+events+"/#", 100, 0)}
	if sibling {
		workers = append(workers, f.worker(f.near, event, 1000, 0))
	}
	f.worker(f.far, event, 0, 0) // stops the topic at the interior router
	f.sleep(propagation)
	s := f.newSender()
	f.offer(s, min(1500, 6<<20/bodyBytes), bodyBytes, traits{})
	f.sleep(2 * time.Second)
	last := len(f.messages) - 1
	f.far.router.Stop()
	f.sleep(time.Minute)
	for _, w := range workers {
		// Only what has crossed may be missing, and the last message before the shutdown has not.
		missed := slices.DeleteFunc(slices.Clone(f.messages), func(m *message) bool { return slices.Contains(m.receivers, w) })
		if len(missed) > maxCrossed || len(missed) > 0 && missed[len(missed)-1].number > last {
			f.Errorf("%s misses %v; message %d was the last one before the shutdown", w.name, missed, last+1)
		}
		for _, m := range missed {
			if m.outcome == messaging.StateAccepted {
				f.Errorf("%v is accepted, but has not reached %s", m, w.name)
			}
		}
		if len(w.received)+len(missed) != len(f.messages) {
			f.Errorf("%s has duplicates", w.name)
		}
		if lost := f.near.router.Inside().Shared.Table.Topics.TotalLost(); lost < uint64(len(missed)) {
			f.Errorf("%d losses are counted, but %s misses %d", lost, w.name, len(missed))
		}
	}
}

// A worker at the publisher's edge router gets its streams directly, so they do not expire on a slow uplink.
func TestShareAtEdgeNeedsNoUplink(t *testing.T) {
	bubble.StreamAll(t)
	p := path{name: "edge-up", routers: []string{"E", "A"}, configure: withAddressKinds(0)}
	executeWithoutLedger(t, cell{path: p, size: small, rtt: 300 * time.Millisecond}, func(r *run) {
		f := fixture{addressKind: addressKind{target: event}}
		f.run = r
		share, live := f.worker(f.near, billing, 100, 0), f.worker(f.near, events+"/#", 100, 0)
		f.sleep(propagation)
		all := f.offer(f.newSender(), 6, 160<<10, traits{ttl: 240 * time.Millisecond})
		f.sleep(time.Minute)
		f.wantReceived(share, all)
		f.wantReceived(live, all)
		f.wantOutcomes(all, messaging.StateAccepted)
	})
}

// What expires while it waits for the uplink is counted, although a subscriber at the edge router has accepted it.
func TestEdgeCountsWhatExpiresOnItsWayUp(t *testing.T) {
	p := path{name: "edge-up", routers: []string{"E", "A"}, configure: withAddressKinds(0)}
	for variant := range 16 {
		anonymous, shareAtEdge, implicit, streamed := variant&1 != 0, variant&2 != 0, variant&4 != 0, variant&8 != 0
		t.Run(fmt.Sprintf("anonymous=%v/shareAtEdge=%v/implicit=%v/streamed=%v", anonymous, shareAtEdge, implicit, streamed), func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small, rtt: 300 * time.Millisecond}, func(r *run) {
				name := event
				var options []func(*messaging.Source)
				if implicit {
					name, options = bulletin, append(options, asJMSSubscriber)
				}
				f := fixture{addressKind: addressKind{target: name}, anonymous: anonymous}
				f.run = r
				far := f.worker(f.far, "$share/a/"+name, 1000, 0, options...)
				f.worker(f.near, name, 1000, 0, options...)
				if shareAtEdge {
					f.worker(f.near, "$share/b/"+name, 1000, 0, options...)
				}
				f.sleep(propagation + time.Second)
				n, bodyBytes := 600, 100
				if streamed {
					n, bodyBytes = 6, 160<<10
				}
				f.offer(f.newSender(), n, bodyBytes, traits{ttl: 50 * time.Millisecond})
				f.sleep(time.Minute)
				missed := uint64(len(f.messages) - len(far.received))
				if missed == 0 {
					f.Errorf("no message has expired")
				}
				var counted uint64
				var shareKey string
				for _, row := range f.far.router.Inside().Subscriptions() {
					if row.Share == "a" {
						shareKey = row.Key
					}
				}
				for _, router := range f.routers {
					for _, loss := range router.Inside().Shared.Table.Topics.RecentLosses() {
						if loss.Key == shareKey {
							counted += loss.Count
						}
					}
				}
				if counted != missed {
					f.Errorf("%d losses are counted, but %s misses %d", counted, far.name, missed)
				}
			})
		})
	}
}

// What a plain subscriber at an edge router leaves behind has gone up as well, so it is not published again.
func TestLeavingSubscriberRepublishesNothing(t *testing.T) {
	const n = 200
	for _, b := range []*bottleneck{slowWindow, slowSocket} {
		t.Run(b.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: paths[2], size: small, presettled: true, rtt: 20 * time.Millisecond}, func(r *run) {
				w := r.worker(r.near, billing, 100, 0)
				subscriber := r.hungReceiver(r.near, event, b)
				r.readySender(r.near, event).send(n)
				r.sleep(2 * time.Second)
				subscriber.conn.abort()
				r.sleep(2 * time.Second)
				r.awaitEachOnce(n, w)
			})
		})
	}
}

// maxCrossed is how many messages of these sizes the interior router holds without having published them.
const maxCrossed = 4

// withSmallBudgets makes a router stream messages of 100 KiB, as it does when it is short of memory.
func withSmallBudgets(o *bubble.Options) {
	withAddressKinds(0)(o)
	o.Limits.UnboundBytes, o.Limits.LinkBytes = 4<<10, 16<<10
}

// The loss of a small message that was streamed to its worker is reported like that of a large one.
func TestShareReportsLossOfSmallStream(t *testing.T) {
	bubble.StreamAll(t)
	for _, routers := range [][]string{{"A"}, {"A", "B"}, {"A", "E"}, {"E", "A"}} {
		p := path{name: strings.Join(routers, "-"), routers: routers, configure: withSmallBudgets}
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small, rtt: 2 * time.Millisecond}, func(r *run) {
				f := fixture{addressKind: addressKind{target: event}}
				f.run = r
				failing := f.worker(f.far, billing, 100, 0)
				audit := f.worker(f.far, "$share/audit/"+event, 100, 0)
				f.sleep(propagation)
				failing.become(stopped)
				s := f.newSender()
				s.stallAt = 64 << 10
				f.send(s, 1, 100<<10, traits{})
				f.sleep(time.Second)
				s.stallAt = 0
				s.conn.wake.Broadcast()
				f.sleep(time.Second)
				failing.quit()
				f.sleep(5 * time.Second)
				if m := f.messages[0]; len(audit.received) != 1 || m.outcome != messaging.StateRejected {
					f.Errorf("%v is %v and the other subscription got %d; want rejected and 1", m, m.outcome, len(audit.received))
				}
			})
		})
	}
}
