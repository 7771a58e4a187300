package guarantees

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/router/forward"
	"sluice/tests/raw"
)

// shortBurst is how many small messages go without credit over a short path.
const shortBurst = 32

// onShortPaths runs a scenario on lines of routers, such as "E-A-B", with both ways of settling.
func onShortPaths(t *testing.T, lines []string, scenario func(*run)) {
	for _, line := range lines {
		for _, presettled := range []bool{false, true} {
			p := path{name: line, routers: strings.Split(line, "-"), configure: withAddressKinds(0)}
			t.Run(fmt.Sprint(line, "/presettled=", presettled), func(t *testing.T) {
				execute(t, cell{p, small, presettled, time.Millisecond}, scenario)
			})
		}
	}
}

// creditMessages is how many all routers have sent.
func (r *run) creditMessages() (n uint64) {
	for _, router := range r.routers {
		sent, _, _ := router.Inside().Exchange.Letters()
		n += sent
	}
	return n
}

// Where one router has all receivers, a burst needs no credit messages, and the next sweep is its last cost.
func TestBurst_LeavesNoCreditState(t *testing.T) {
	onShortPaths(t, []string{"A-B", "A-B-C"}, func(r *run) {
		w := r.worker(r.far, jobs, 10, 0)
		r.sleep(propagation)
		s := r.readySender(r.near, jobs)
		for _, n := range []int{1, 2, shortBurst} {
			want := len(w.received) + n
			s.send(n)
			r.awaitReceived(timeout, want, w)
			r.sleep(2 * time.Second)
			if sent := r.creditMessages(); sent != 0 {
				r.Errorf("%d messages have caused %d credit messages", n, sent)
			}
			for _, router := range r.routers {
				router.Inside().Shared.Table.Active(func(a *forward.Address) {
					r.Errorf("after %d messages, %s still sweeps %s", n, router.ID, a.Key)
				})
			}
		}
		r.checkOrder(w)
	})
}

// What exceeds a burst, in number or in bytes, waits at the sender's router.
func TestBurst_IsBounded(t *testing.T) {
	const near, distant = time.Millisecond, 20 * time.Millisecond
	for _, c := range []struct {
		address     string
		rtt         time.Duration
		bytes, want int
	}{
		{jobs, near, 100, shortBurst},
		{jobs, near, 10_000, 6},
		{tasks, near, 100, 1},
		{serial, near, 100, 1},
		{jobs, distant, 15_000, 69},
		{tasks, distant, 15_000, 69},
	} {
		p := path{routers: []string{"A", "B"}, configure: withAddressKinds(0)}
		execute(t, cell{path: p, size: size{"", c.bytes}, rtt: c.rtt}, func(r *run) {
			r.worker(r.far, c.address, 0, 0)
			r.sleep(propagation + time.Second)
			s := r.readySender(r.near, c.address)
			for range 5 {
				s.send(16)
				r.sleep(time.Millisecond)
			}
			r.sleep(time.Second)
			if got := r.far.router.Address(c.address).Measure().Waiting; got != c.want {
				r.Errorf("%+v: %d messages wait at the receiver's router", c, got)
			}
		})
	}
}

// A burst does not stay behind a slow worker when a second one appears.
func TestBurst_LateWorker(t *testing.T) {
	for _, address := range []string{jobs, tasks} {
		for _, jobTime := range []time.Duration{200 * time.Millisecond, 20 * time.Second} {
			t.Run(fmt.Sprint(address, "/", jobTime), func(t *testing.T) {
				onShortPaths(t, []string{"A-B", "A-B-C", "E1-A-B-E2"}, func(r *run) {
					slow := r.worker(r.far, address, 1, jobTime)
					r.sleep(propagation)
					r.readySender(r.near, address).send(shortBurst)
					r.sleep(time.Second)
					r.awaitReceived(500*time.Millisecond, shortBurst, slow, r.worker(r.near, address, 10, 0))
				})
			})
		}
	}
}

// A consumer that moves to the sender's router gets there before the burst has come back from the other one.
func TestBurst_ConsumerMoves(t *testing.T) {
	const near, distant = time.Millisecond, 80 * time.Millisecond
	for _, c := range []struct {
		line     string
		rtt, gap time.Duration
	}{
		{"A-B", near, 0},
		{"A-B", near, 2 * near}, // the burst is back, and B still seems to have a receiver
		{"A-B", distant, 0},
		{"A-B", distant, distant * 4 / 5}, // the other way round
		{"A-B-C", near, 0},
		{"A-B-C", distant, 0},
		{"A-B-E", near, 0},
		{"A-B-E", distant, 0},
		{"A-E", distant, 0},
	} {
		t.Run(fmt.Sprint(c.line, "/", c.rtt, "/", c.gap), func(t *testing.T) {
			p := path{name: c.line, routers: strings.Split(c.line, "-"), configure: withAddressKinds(0)}
			execute(t, cell{path: p, size: small, rtt: c.rtt}, func(r *run) {
				const burst, later = 8, 40
				old := r.worker(r.far, jobs, 1, 0)
				r.sleep(propagation + time.Second)
				s := r.readySender(site{router: r.near.router}, jobs)
				r.sleep(time.Second)
				s.send(burst)
				r.sleep(0)
				old.close()
				r.sleep(c.gap)
				moved := r.worker(r.near, jobs, 10, 0)
				r.sleep(0)
				s.send(later)
				r.awaitReceived(50*time.Millisecond+2*c.rtt, burst+later, moved)
				r.checkOrder(moved)
			})
		})
	}
}

// The credit that such a consumer leaves behind carries no messages to its old router.
func TestBurst_ConsumerLeavesCredit(t *testing.T) {
	p := path{routers: []string{"A", "B"}, configure: withAddressKinds(0)}
	execute(t, cell{path: p, size: small, rtt: time.Millisecond}, func(r *run) {
		const n = 200
		old := r.worker(r.far, jobs, 100, 0)
		r.sleep(propagation)
		s := r.readySender(site{router: r.near.router}, jobs)
		s.send(n)
		for end := time.Now().Add(timeout); len(old.received) < n && time.Now().Before(end); {
			r.sleep(time.Millisecond)
		}
		r.sleep(2 * time.Millisecond)
		at := r.near.router.Address(jobs)
		if at.Far()[0].NoCredit {
			r.Fatalf("no credit is left")
		}
		old.close()
		moved := r.worker(r.near, jobs, n, 0)
		r.sleep(0)
		s.send(n)
		r.awaitReceived(timeout, n, moved)
		if back := at.Stats.TakenBack.Load(); back > 1 { // a single message needs no credit
			r.Errorf("%d messages have gone to the old router", back)
		}
	})
}

// A burst that was settled long ago holds nobody up.
func TestBurst_IsForgotten(t *testing.T) {
	for _, routers := range [][]string{{"A", "B"}, {"A", "E"}} {
		p := path{routers: routers, configure: withAddressKinds(0)}
		execute(t, cell{path: p, size: small, rtt: 80 * time.Millisecond}, func(r *run) {
			r.worker(r.far, jobs, 1, time.Second)
			r.sleep(propagation + time.Second)
			s := r.readySender(site{router: r.near.router}, jobs)
			s.send(3)
			r.sleep(10 * time.Second)
			s.send(1)
			r.sleep(200 * time.Millisecond)
			w := r.worker(r.near, jobs, 10, 0)
			r.sleep(0)
			s.send(1)
			r.awaitReceived(tick, 1, w)
		})
	}
}

// Beside a worker with a long job, a new receiver waits only briefly, and the next one not at all. A drain does not
// find the address empty meanwhile.
func TestBurst_IsAwaitedOnce(t *testing.T) {
	p := path{routers: []string{"A", "B"}, configure: withAddressKinds(0)}
	execute(t, cell{path: p, size: small, rtt: time.Millisecond}, func(r *run) {
		r.worker(r.far, jobs, 1, 20*time.Second)
		r.sleep(propagation)
		r.readySender(r.near, jobs).send(2 * shortBurst)
		for _, limit := range []time.Duration{55 * time.Millisecond, 0} {
			r.sleep(time.Second)
			w, start := r.worker(r.near, jobs, 0, 0), time.Now()
			r.sleep(0)
			if got := w.poll(5); got != 5 {
				r.Fatalf("the drain has brought %d messages, want 5", got)
			}
			if waited := w.received[0].receivedAt.Sub(start); waited > limit {
				r.Errorf("the receiver has waited for %v, want at most %v", waited, limit)
			}
			w.leave()
		}
		r.awaitReceived(timeout, 2*shortBurst-11, r.worker(r.near, jobs, 10, 0))
	})
}

// Urgent messages overtake a burst, whether or not they still fit into it.
func TestBurst_UrgentMessagesGoFirst(t *testing.T) {
	for _, n := range []int{shortBurst / 2, 2 * shortBurst} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			onShortPaths(t, []string{"A-B", "A-B-E"}, func(r *run) {
				w := r.worker(r.far, jobs, 1, 100*time.Millisecond)
				r.sleep(propagation)
				bulk, urgent := r.readySender(r.near, jobs), r.readySender(r.near, jobs)
				bulk.send(n)
				r.sleep(20 * time.Millisecond)
				urgent.sendWith(10, withPriority(9))
				r.awaitReceived(timeout, n+10, w)
				if got := urgent.share(w.received[:12]); got != 10 {
					r.Errorf("%d of the first 12 messages are urgent, want 10", got)
				}
			})
		})
	}
}

// That holds too when the receiver then gives credit for many messages at once, and the burst follows without delay.
func TestBurst_WaitsForUrgentMessages(t *testing.T) {
	for _, credit := range []int{1, 10, 1000} {
		t.Run(fmt.Sprint(credit), func(t *testing.T) {
			onShortPaths(t, []string{"A-B", "A-B-C"}, func(r *run) {
				w := r.worker(r.far, jobs, 0, 0)
				r.sleep(propagation)
				bulk, urgent := r.readySender(r.near, jobs), r.readySender(r.near, jobs)
				bulk.send(shortBurst + 3)
				r.sleep(tick)
				urgent.sendWith(5, withPriority(9))
				r.sleep(time.Second)
				w.prefetch = credit
				w.step()
				r.awaitReceived(40*time.Millisecond, shortBurst+8, w)
				if got := urgent.share(w.received[:5]); got != 5 {
					r.Errorf("%d of the first 5 messages are urgent", got)
				}
			})
		})
	}
}

// Addresses whose timers run out together share their credit messages.
func TestCreditRecordsThatAreDueShareAMessage(t *testing.T) {
	const addresses = 50
	execute(t, cell{path: path{routers: []string{"A", "B"}}, size: small, rtt: time.Millisecond}, func(r *run) {
		for i := range addresses {
			r.worker(r.far, fmt.Sprint(jobs, "/", i), 0, 0)
		}
		r.sleep(propagation)
		s := r.readySender(r.near, "")
		for range 3 { // the last message needs credit, because no outcomes come
			for i := range addresses {
				s.sendWith(1, raw.To(fmt.Sprint(jobs, "/", i)))
			}
			r.sleep(time.Second)
		}
		before := r.creditMessages()
		r.sleep(20 * time.Second)
		if n := r.creditMessages() - before; n == 0 || n >= addresses {
			r.Errorf("%d waiting addresses have repeated their needs in %d credit messages", addresses, n)
		}
	})
}
