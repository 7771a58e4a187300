package guarantees

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

const serialTimeout = 2 * time.Second

// withStalls runs a scenario at each placement, with a timeout on the addresses.
func withStalls(t *testing.T, scenario func(*run)) {
	for _, p := range append(slices.Clone(placements), paths[4]) {
		p.configure = func(o *bubble.Options) {
			i := slices.IndexFunc(o.Addresses, func(a config.Address) bool { return a.SingleActive })
			o.Addresses[i].UnsettledTimeout = serialTimeout
		}
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small, rtt: 30 * time.Millisecond}, scenario)
		})
	}
}

func (r *run) hungWorker(at site, credit int) *worker {
	w := r.worker(at, serial, credit, 0)
	r.sleep(time.Second)
	w.become(stopped)
	return w
}

// wantAllDoneBy checks that w does each job once, in the order of its sender.
func (r *run) wantAllDoneBy(w *worker, within time.Duration) {
	r.Helper()
	r.sleep(tick)
	r.await(within, "all jobs", func() bool { return !slices.ContainsFunc(r.senders, (*sender).waiting) })
	for _, s := range r.senders {
		others := func(m *message) bool { return m.sender != s }
		got, want := slices.DeleteFunc(slices.Clone(w.received), others), slices.DeleteFunc(slices.Clone(r.messages), others)
		if !slices.Equal(got, want) {
			r.Errorf("%s has got %v, want %v", w.name, got, want)
		}
	}
	for _, m := range r.messages {
		if m.outcome != messaging.StateAccepted {
			r.Errorf("%v is %v", m, m.outcome)
		}
	}
}

func TestSingleActive_StalledReceiverLosesRole(t *testing.T) {
	for _, c := range []struct{ hung, credit, bytes int }{{1, 1, 100}, {1, 1000, 100}, {2, 5, 100}, {1, 3, 200 << 10}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			withStalls(t, func(r *run) {
				for range c.hung {
					r.hungWorker(r.far, c.credit)
				}
				standby := r.worker(r.near, serial, 5, 0)
				for _, at := range r.routers {
					sendTo(r.readySender(site{router: at}, serial), 6, c.bytes, serial)
				}
				r.wantAllDoneBy(standby, time.Duration(c.hung)*3*serialTimeout)
				r.wantRoles(append(slices.Repeat([]string{"standby"}, c.hung), "active")...)
			})
		})
	}
}

// The receiver has used up its credit, so no further job times out.
func TestSingleActive_StandbyComesAfterStall(t *testing.T) {
	withStalls(t, func(r *run) {
		r.hungWorker(r.far, 1)
		s := r.readySender(r.near, serial)
		for range 2 {
			s.send(1)
			r.sleep(2 * serialTimeout)
			r.wantRoles("active")
			standby := r.worker(r.near, serial, 5, 0)
			r.awaitReceived(2*serialTimeout, 1, standby)
			standby.leave()
		}
	})
}

func TestSingleActive_HungReceiversKeepRoleForOneTimeout(t *testing.T) {
	withStalls(t, func(r *run) {
		r.hungWorker(r.far, 1)
		r.hungWorker(r.far, 1)
		r.readySender(r.near, serial).send(1)
		r.sleep(5 * serialTimeout)
		changes := 0
		for range 10 {
			before := r.roles()
			r.sleep(serialTimeout / 2)
			if !slices.Equal(before, r.roles()) {
				changes++
			}
		}
		if changes > 5 {
			r.Errorf("the role has changed %d times in five timeouts", changes)
		}
		r.wantAllDoneBy(r.worker(r.far, serial, 1, 0), 6*serialTimeout)
	})
}

func TestSingleActive_RecoveredReceiverKeepsRole(t *testing.T) {
	withStalls(t, func(r *run) {
		w := r.hungWorker(r.far, 5)
		r.readySender(r.near, serial).send(1)
		r.awaitReceived(timeout, 2, w)
		w.become(working)
		r.sleep(time.Second)
		r.worker(r.near, serial, 5, 0)
		r.wantRoles("active", "standby")
	})
}

func TestSingleActive_JobThatStallsEveryReceiverEnds(t *testing.T) {
	withStalls(t, func(r *run) {
		r.hungWorker(r.far, 1000)
		r.hungWorker(r.near, 1000)
		r.readySender(r.near, serial).send(1)
		r.sleep(time.Second)
		r.await(8*time.Minute, "the rejection", func() bool { return r.messages[0].outcome == messaging.StateRejected })
	})
}

// stallingPrefix has singleActive, and keeps its timeout when a mixed run changes the settings.
const stallingPrefix = "stalling"

// activeReceiverHangs has a standby anywhere take over from a receiver that settles nothing.
func (m *mixed) activeReceiverHangs() {
	const n = 10
	p := m.startProbe("a standby replaces a hung receiver", 3)
	if p == nil {
		return
	}
	p.queue = fmt.Sprint(stallingPrefix, "/", len(m.probes))
	hung := p.receive(p.sites[1], p.queue, pick(m.rng, []int{1, 4, 100}))
	client, second := p.connect(p.sites[0]), p.connect(p.sites[2])
	var standby *worker
	p.later(func() {
		hung.become(stopped)
		standby = p.receiveOn(second, p.queue, 5)
		p.send(client, p.queue, n)
	})
	p.await(func() bool {
		return standby != nil && len(standby.received) == n && slices.Equal(standby.received, p.ledger.messages)
	})
}
