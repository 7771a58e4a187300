package guarantees

import (
	"strings"
	"testing"
	"time"

	"sluice/tests/harness/bubble"
)

// onThrottledPaths runs a test between routers that are short of memory for each other.
func onThrottledPaths(t *testing.T, limit int64, test func(*fixture)) {
	for _, routers := range [][]string{{"A", "B"}, {"A", "E"}, {"E", "A"}} {
		p := path{name: strings.Join(routers, "-"), routers: routers, configure: withAddressKinds(0)}
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small, rtt: 2 * time.Millisecond}, func(r *run) {
				f := fixture{addressKind: addressKind{target: event}}
				f.run = r
				squeeze(limit, r.routers)
				test(&f)
			})
		})
	}
}

// A stream that awaits its order does not use up what the next router allows an address. Two could otherwise each hold
// what the other needs for its first round.
func TestThrottled_WaitingStreamBlocksNobody(t *testing.T) {
	bubble.StreamAll(t)
	onThrottledPaths(t, 64<<20, func(f *fixture) {
		subscriber := f.worker(f.far, "events/#", 100, 0)
		gate := f.worker(f.near, "$share/gate/events/held", 1, 0)
		f.sleep(propagation)
		gate.become(stopped)
		var held []*sender
		for range 4 {
			held = append(held, f.readySender(f.near, "events/held"))
		}
		f.send(held[0], 1, 300<<10, traits{target: "events/held"}) // uses the gate's credit, and sets the expected size
		f.sleep(2 * time.Second)
		for _, s := range held {
			f.offer(s, 1, 3<<20, traits{target: "events/held"})
		}
		f.sleep(2 * time.Second)
		f.offer(f.newSender(), 1, 3<<20, traits{})
		f.sleep(5 * time.Second)
		if len(subscriber.received) != 2 {
			f.Errorf("the subscriber got %d messages; want all but the streams that wait, which is 2", len(subscriber.received))
		}
		gate.quit()
		f.sleep(5 * time.Second)
	})
}

// A small message that follows a stream is collected, and so can be redelivered, as it is on the shared link.
func TestThrottled_SmallMessageBehindStreamIsKept(t *testing.T) {
	bubble.StreamAll(t)
	onThrottledPaths(t, 4<<30, func(f *fixture) {
		first := f.worker(f.far, billing, 2, 0)
		f.sleep(propagation)
		first.become(stopped)
		s := f.newSender()
		for i, size := range []int{2 << 20, 100_000} {
			f.offer(s, 1, size, traits{})
			f.awaitReceived(timeout, i+1, first)
		}
		second := f.worker(f.far, billing, 10, 0)
		f.sleep(propagation)
		first.quit()
		f.awaitReceived(timeout, 1, second)
	})
}
