package guarantees

import (
	"fmt"
	"testing"

	"sluice/amqp/frames"
	"sluice/buffers"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

var departurePaths = [][]string{{"A"}, {"A", "B"}, {"E", "A"}, {"E1", "A", "E2"}}

// Senders that all have credit exceed the high mark together. A clean close keeps their unsettled messages.
func TestDeparted_CleanCloseLosesNothing(t *testing.T) {
	slow.Matrix(t, 3)
	for name, leave := range map[string]func(*sender){
		"link":       func(s *sender) { s.conn.send(0, &frames.Detach{Closed: true}) },
		"session":    func(s *sender) { s.conn.send(0, &frames.End{}) },
		"connection": func(s *sender) { s.conn.close() },
	} {
		for _, routers := range departurePaths {
			for _, target := range []string{jobs, ""} {
				t.Run(fmt.Sprintf("%s/%v/target=%s", name, routers, target), func(t *testing.T) {
					executeWithoutLedger(t, cell{path: upPath(routers...)}, func(r *run) {
						slow := r.overfill(target, func(s *sender) {
							leave(s)
							s.conn.closing = true
						})
						slow.resume()
						r.awaitReceived(timeout, len(r.messages), slow.worker)
					})
				})
			}
		}
	}
}

// A sender whose connection breaks resends what is unsettled, so the excess is given up.
func TestDeparted_CrashLeavesTheHighMark(t *testing.T) {
	executeWithoutLedger(t, cell{path: upPath("A")}, func(r *run) {
		r.overfill(jobs, func(*sender) {})
		if n := r.total(waitingBytes); n > upMark {
			r.Errorf("%d KiB wait, want at most %d KiB", n>>10, upMark>>10)
		}
	})
}

// overfill has senders send three times upMark to a hung receiver, leave, and then lose their sockets.
func (r *run) overfill(target string, leave func(*sender)) *consumer {
	const senders, each = 5, 40
	slow := r.hungReceiver(r.far, jobs, slowCredit)
	for range senders {
		r.readySender(r.near, target)
	}
	for _, s := range r.senders {
		sendTo(s, each, 15_000, jobs)
		r.await(timeout, "the messages of "+s.name, func() bool { return s.sent == each })
		leave(s)
		r.sleep(tick)
		s.conn.abort()
	}
	r.sleep(3 * sweepInterval)
	return slow
}

// Anonymous senders that each leave a message at a blocked address are stopped before any router's memory runs out.
func TestDeparted_MemoryStopsAnonymousSenders(t *testing.T) {
	const limit, size = 32 << 20, 100_000
	for _, routers := range departurePaths {
		t.Run(fmt.Sprint(routers), func(t *testing.T) {
			p := upPath(routers...)
			marks := p.configure
			p.configure = func(o *bubble.Options) {
				marks(o)
				o.MemoryLimit = limit
			}
			executeWithoutLedger(t, cell{path: p}, func(r *run) {
				slow, healthy := r.hungReceiver(r.far, jobs, slowCredit), r.worker(r.far, "other", 1000, 0)
				base := buffers.InUse()
				var s *sender
				for s == nil || s.sent > 0 {
					s = r.sender(r.near, "")
					s.autoClose = true
					sendTo(s, 1, size, jobs)
					r.sleep(tick)
					if used := buffers.InUse() - base; used > limit/2 {
						r.Fatalf("departed senders hold %d KiB", used>>10)
					}
				}
				if left := len(r.messages) * size; left < 2*upMark {
					r.Errorf("senders are stopped after %d KiB, although there is memory", left>>10)
				}
				r.wantServed(r.readySender(r.near, "other"), healthy)
				slow.resume()
				r.awaitReceived(timeout, len(r.senders)-1, slow.worker)
			})
		})
	}
}
