package guarantees

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// A sharedLine is an edge router with an active uplink to A and a standby to B, over paths that a test lets fail together.
type sharedLine struct {
	*run
	edge       *bubble.Router
	toA, toB   *bubble.Link
	subscriber *worker
	publisher  *sender
	interval   time.Duration // between events; 0 for none
}

func onSharedLine(t *testing.T, rttA, rttB, interval time.Duration, scenario func(sharedLine)) {
	synctest.Test(t, func(t *testing.T) {
		c := cell{size: small, rtt: rttA}
		o := c.path.options()
		o.Limits.IdleTimeout = time.Minute
		m := bubble.NewMesh(t, o, "A", "B")
		m.Join("A", "B", 1)
		l := sharedLine{
			run:  &run{T: t, cell: c, violations: map[string]*violation{}},
			edge: m.AddEdge(o, "E"), toA: &bubble.Link{RTT: rttA, SocketBytes: 8 << 10}, toB: &bubble.Link{RTT: rttB}, interval: interval,
		}
		l.routers = []*bubble.Router{l.edge, m.Router("A"), m.Router("B")}
		for i, path := range []*bubble.Link{l.toA, l.toB} {
			m.SetLink(path)
			cable := l.edge.Join(l.routers[i+1])
			defer cable.Cut()
			time.Sleep(5 * time.Second)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		defer l.disconnect()
		defer l.reportViolations()
		l.subscriber = l.worker(site{router: m.Router("B")}, topic, 1000, 0)
		l.sleep(propagation)
		l.publisher = l.readySender(site{router: l.edge}, topic)
		l.publishFor(3 * time.Second)
		scenario(l)
	})
}

// publishFor returns how long A has remained the edge router's interior router.
func (l sharedLine) publishFor(d time.Duration) (kept time.Duration) {
	const step = 50 * time.Millisecond
	for passed := time.Duration(0); passed < d; passed += step {
		if l.interval > 0 && passed%l.interval == 0 {
			l.publisher.send(1)
		}
		l.sleep(step)
		if kept == passed && l.edge.Inside().Agent.Status().Interior == "A" {
			kept += step
		}
	}
	return kept
}

func (l sharedLine) drop(d time.Duration) {
	l.toA.Drop(d)
	l.toB.Drop(d)
}

func TestUplinkOutlastsDroppedPackets(t *testing.T) {
	slow.Matrix(t, 3)
	const ms = time.Millisecond
	for _, rtt := range []time.Duration{2 * ms, 100 * ms} {
		for _, interval := range []time.Duration{0, 50 * ms, 1000 * ms} {
			t.Run(fmt.Sprintf("rtt=%v/interval=%v", rtt, interval), func(t *testing.T) {
				slow.Cell(t)
				onSharedLine(t, rtt, rtt, interval, func(l sharedLine) {
					for i, stall := range []time.Duration{900, 1200, 1450, 2000, 2000, 3200, 5000, 5000, 6500, 10000, 10000} {
						l.publishFor(time.Duration(i) * 150 * ms) // for another phase of heartbeats and probes
						l.drop(stall * ms)
						watched := 2*stall*ms + 5*time.Second
						if kept := l.publishFor(watched); kept < watched {
							l.Fatalf("the uplink was left %v into a stall of %v", kept, stall*ms)
						}
					}
					l.awaitReceived(timeout, len(l.messages), l.subscriber)
					l.checkOrder(l.subscriber)
				})
			})
		}
	}
}

// The standby has answered its probe when the line stalls, and the active uplink has not.
func TestUplinkOutlastsStallBetweenAnswers(t *testing.T) {
	const rtt = 20 * time.Millisecond
	onSharedLine(t, rtt, rtt, 50*time.Millisecond, func(l sharedLine) {
		l.toA.Stall(5 * time.Second)
		l.sleep(1200 * time.Millisecond)
		l.toB.Stall(2 * time.Second)
		if kept := l.publishFor(10 * time.Second); kept < 10*time.Second {
			l.Errorf("the uplink was left after %v", kept)
		}
	})
}

func TestDeadUplinkIsLeft(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		standbyRTT   time.Duration
		stall, dies  time.Duration // both begin at the same time
		from, within time.Duration // after its death
	}{
		"without a stall":          {20 * ms, 0, 0, 2900 * ms, 3100 * ms},
		"beside a distant standby": {600 * ms, 0, 0, 2900 * ms, 3100 * ms},
		"during a stall of 2 s":    {20 * ms, 2000 * ms, 0, 4000 * ms, 6000 * ms},
		"during a stall of 5 s":    {20 * ms, 5000 * ms, 0, 10000 * ms, 16500 * ms},
		"just after a stall":       {20 * ms, 5000 * ms, 7500 * ms, 2900 * ms, 3100 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			onSharedLine(t, 20*ms, c.standbyRTT, 50*ms, func(l sharedLine) {
				l.drop(c.stall)
				l.publishFor(c.dies)
				l.toA.Stall(time.Hour)
				if kept := l.publishFor(20 * time.Second); kept < c.from || kept > c.within {
					l.Errorf("the uplink was left after %v, want %v to %v", kept, c.from, c.within)
				}
			})
		})
	}
}
