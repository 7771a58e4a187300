package guarantees

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

var allWideCells = flag.Bool("widemesh", false, "run every cell of TestWideMesh_Throughput")

const hopRTT = 300 * time.Millisecond

// wideCell is a line of routers, such as "E-A-B", with hopRTT on each hop.
func wideCell(routers string, bandwidth int64, bytes int, presettled bool) cell {
	p := path{name: routers, routers: strings.Split(routers, "-"), bandwidth: bandwidth}
	return cell{p, size{fmt.Sprint(bytes), bytes}, presettled, hopRTT * time.Duration(len(p.routers)-1)}
}

// traffic attaches an idle receiver at the far end. It returns that with a function that sends
// n messages from the near end.
func (r *run) traffic(pattern string, credit int) (w *worker, send func(n int)) {
	r.sleep(10 * r.rtt)
	address := jobs
	switch pattern {
	case "multicast":
		address, r.multicast = topic, true
	case "shared":
		r.worker(r.near, jobs, 0, 0)
	}
	if pattern == "replies" {
		r.worker(r.far, "", credit, 0, dynamic)
	} else {
		r.worker(r.far, address, credit, 0)
	}
	w = r.workers[len(r.workers)-1]
	r.sleep(propagation + 3*r.rtt)
	var sections *messaging.Message
	if pattern == "replies" || pattern == "anonymous" {
		address, sections = "", raw.To(w.source.Address)
	}
	s := r.readySender(r.near, address)
	return w, func(n int) { s.sendWith(n, sections) }
}

// A burst to an idle receiver takes one round trip, on a new link and after a pause.
func TestWideMesh_Burst(t *testing.T) {
	slow.Matrix(t, 3)
	for _, routers := range []string{"A-B", "E-A", "A-E", "E1-A-B-E2"} {
		for _, b := range []struct {
			pattern              string
			count, bytes, credit int
		}{
			{"anycast", 100, 100, 1000}, {"anycast", 100, 100, 10}, {"anycast", 20, 20_000, 1000}, {"anycast", 2, 200_000, 1000},
			{"replies", 10, 20_000, 1000}, {"multicast", 100, 100, 1000},
		} {
			t.Run(fmt.Sprintf("%s/%s/%dx%d/credit%d", routers, b.pattern, b.count, b.bytes, b.credit), func(t *testing.T) {
				execute(t, wideCell(routers, 0, b.bytes, false), func(r *run) {
					w, send := r.traffic(b.pattern, b.credit)
					for i := 1; i <= 3; i++ {
						send(b.count)
						r.await(r.rtt+hopRTT/2, fmt.Sprint("the outcomes of burst ", i), func() bool {
							return len(w.received) == i*b.count && !r.senders[0].waiting()
						})
						r.sleep(8 * r.rtt)
					}
					r.checkOrder(w)
				})
			})
		}
	}
}

// What has gone to the only worker is shared with one that comes later.
func TestWideMesh_LateWorker(t *testing.T) {
	for _, routers := range []string{"A-B", "E-A", "A-E"} {
		for bytes, n := range map[int]int{small.bytes: 200, streamed.bytes: 30} {
			for _, jobTime := range []time.Duration{400 * time.Millisecond, 20 * time.Second} {
				t.Run(fmt.Sprintf("%s/%d/%v", routers, bytes, jobTime), func(t *testing.T) {
					execute(t, wideCell(routers, 0, bytes, true), func(r *run) {
						r.sleep(10 * r.rtt)
						slow := r.worker(r.far, jobs, 1, jobTime)
						r.sleep(propagation + r.rtt)
						r.readySender(r.near, jobs).send(n)
						r.sleep(time.Second)
						want := n
						if jobTime < time.Second {
							want = max(n-40, 1) // a worker that makes progress keeps a few
						}
						r.awaitReceived(4*time.Second, want, slow, r.worker(r.near, jobs, 10, 0))
					})
				})
			}
		}
	}
}

// One sender fills 100 Mbit/s within 5 s, in order.
func TestWideMesh_Throughput(t *testing.T) {
	slow.Matrix(t, 5)
	const bandwidth, warmUp, measured = 100e6, 5 * time.Second, 2 * time.Second
	quick := []string{
		"replies/A-B/102400/unsettled/300ms", "anycast/A-B/1048576/presettled/300ms", "multicast/A-B/2048/presettled/300ms",
		"anycast/E-A/163840/unsettled/300ms", "anycast/A-E/102400/presettled/300ms", "shared/A-B-C/4194304/unsettled/600ms",
	}
	for _, pattern := range []string{"anycast", "shared", "multicast", "anonymous", "replies"} {
		for _, routers := range []string{"A-B", "E-A", "A-E", "A-B-C", "E-A-B", "A-B-E"} {
			for _, kib := range []int{2, 10, 100, 160, 1 << 10, 4 << 10, 50 << 10} {
				for _, presettled := range []bool{false, true} {
					c := wideCell(routers, bandwidth, kib<<10, presettled)
					name := pattern + "/" + c.name()
					if !*allWideCells && !slices.Contains(quick, name) {
						continue
					}
					t.Run(name, func(t *testing.T) {
						execute(t, c, func(r *run) {
							w, send := r.traffic(pattern, 1000)
							send(100<<10/kib + 1)
							r.sleep(warmUp)
							before := w.bytesReceived()
							r.sleep(measured)
							share := float64(w.bytesReceived()-before) * 8 / measured.Seconds() / bandwidth
							if share < 0.85 {
								r.Errorf("%.0f %% of the link, want at least 85 %%", 100*share)
							}
							r.checkOrder(w)
						})
					})
				}
			}
		}
	}
}

// A receiver that takes nothing earns no growth, and all senders go on when it does again.
func TestWideMesh_StoppedReceiver(t *testing.T) {
	for pattern, limit := range map[string]int64{"anycast": 2 << 20, "multicast": 10 << 20} {
		t.Run(pattern, func(t *testing.T) {
			execute(t, wideCell("A-B", 0, 100<<10, true), func(r *run) {
				w, send := r.traffic(pattern, 0)
				send(100)
				r.readySender(r.near, w.source.Address).send(100)
				r.sleep(5 * time.Second)
				if held := r.far.router.Address(w.source.Address).View().WaitingBytes; held == 0 || held > limit {
					r.Errorf("%d bytes wait at the receiver's router, want up to %d", held, limit)
				}
				w.prefetch = 100
				w.become(working)
				r.awaitReceived(timeout, 200, w)
			})
		})
	}
}

// Routers take back each other's grown windows after a pause, and grow them again.
func TestWideMesh_IdleWindowsReturn(t *testing.T) {
	for _, routers := range []string{"A-B", "E-A", "A-E"} {
		t.Run(routers, func(t *testing.T) {
			execute(t, wideCell(routers, 100e6, 1<<20, false), func(r *run) {
				w, send := r.traffic("anycast", 1000)
				for i := 1; i <= 2; i++ {
					send(16)
					r.awaitReceived(4*time.Second, 16*i, w)
					if r.sleep(4 * time.Second); r.poolUsed() == 0 {
						r.Errorf("the pool is not charged for a window that the peer still has")
					}
					if r.sleep(time.Minute); r.poolUsed() != 0 {
						r.Errorf("idle routers keep %d bytes of the pool", r.poolUsed())
					}
				}
				r.checkOrder(w)
			})
		})
	}
}

func (w *worker) bytesReceived() int {
	n := len(w.received) * w.run.size.bytes
	if w.incoming != nil {
		n += len(w.payload)
	}
	return n
}
