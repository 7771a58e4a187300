package guarantees

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/rig"
	"sluice/tests/harness/slow"
)

// Once the patience has run out, healthy subscribers keep their rate beside a hung one. They miss
// nothing, so no router on the way has skipped the next one.
func TestHealthySubscribersKeepTheirRate(t *testing.T) {
	slow.Test(t)
	slow.Matrix(t, 5)
	kinds := slices.DeleteFunc(slices.Clone(addressKinds), func(k addressKind) bool {
		return !slices.Contains([]string{"multicast", "wildcard-2", "shared"}, k.name)
	})
	for _, p := range []path{{name: "one-router", routers: []string{"A"}}, {name: "edge-to-edge", routers: []string{"E1", "A", "B", "E2"}}} {
		p.configure = func(o *bubble.Options) {
			for i := range o.Addresses {
				o.Addresses[i].MulticastPatience = time.Second
			}
		}
		for _, f := range fixtures(kinds, bottlenecks) {
			for _, presettled := range []bool{false, true} {
				if c := (cell{p, small, presettled, 30 * time.Millisecond}); !f.anonymous {
					t.Run(p.name+"/"+f.cellName(c), func(t *testing.T) { f.execute(t, c, keepsRate) })
				}
			}
		}
	}
}

func keepsRate(f *fixture) {
	const (
		rate  = 200 // messages a second
		steps = 10  // in a second
		// The receiver hangs within 2 s, and is skipped at most 3 s later.
		skippedBy = 6
		// A router on the way would skip the next one after at most 10 s of that.
		seconds = 14
	)
	f.attachReceivers()
	local := f.worker(site{router: f.near.router}, f.addressKind.target, 1000, 0)
	f.sleep(propagation)
	s := f.newSender()
	all := f.offer(s, 0, 300, traits{})
	for second := range seconds {
		before := []int{len(f.healthy.received), len(local.received)}
		for range steps {
			s.enqueue(rate/steps, all.template)
			all.count += rate / steps
			f.sleep(time.Second / steps)
		}
		for i, w := range []*worker{f.healthy, local} {
			if got := len(w.received) - before[i]; second >= skippedBy && got < rate*95/100 {
				f.Fatalf("%s got %d of %d messages in second %d: %s", w.name, got, rate, second, f.status())
			}
		}
	}
	f.wantOutcomes(all, messaging.StateAccepted)
	f.wantReceived(f.healthy, all)
	f.wantReceived(local, all)

	f.resume()
	f.sleep(sweepInterval)
	taken, late := batch{all.template, len(f.slow.received)}, f.offer(s, rate, 100, traits{})
	f.sleep(propagation)
	f.wantReceived(f.slow.worker, taken, late)
}

// Stopped subscriptions share the bytes of what waits for them, and each adds little for a message.
func TestThousandStoppedSubscriptions(t *testing.T) {
	const subscriptions, messages, bodyBytes = 1000, 64, 1000
	for _, k := range []struct {
		name, target string
		source       func(i int) string
		perCopy      int64 // bytes of heap
	}{
		{"multicast", topic, func(int) string { return topic }, 230},
		{"wildcard", event, func(int) string { return events + "/#" }, 230},
		{"shared", event, func(i int) string { return fmt.Sprintf("$share/s%d/%s", i, event) }, 290},
	} {
		t.Run(k.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: paths[0], size: size{bytes: bodyBytes}}, func(r *run) {
				session := r.dial("stopped", r.far, config.RoleNormal).begin(0, false, sessionWindow)
				for i := range subscriptions {
					session.attach(amqptest.Receiving(fmt.Sprint(i), uint32(i), k.source(i)))
				}
				s := r.readySender(r.near, k.target)
				baseBuffers, baseHeap := buffers.InUse(), liveHeap()
				s.send(messages)
				r.sleep(2 * sweepInterval)
				if len(s.unsettled) != messages {
					r.Fatalf("not all messages wait: %s", r.status())
				}
				if used, bound := buffers.InUse()-baseBuffers, int64(4*messages*bodyBytes); used > bound {
					r.Errorf("%d KiB of buffers, want at most %d KiB", used>>10, bound>>10)
				}
				if used := (liveHeap() - baseHeap) / (subscriptions * messages); rig.Full && used > k.perCopy {
					r.Errorf("%d bytes of heap for each message and subscription, want at most %d", used, k.perCopy)
				}
			})
		})
	}
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
