package guarantees

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

// maxVacancy is how long messages wait for a polling consumer to come back.
const maxVacancy = time.Minute

func asQueue(s *messaging.Source) { s.Capabilities = []amqp.Symbol{"queue"} }

// pollOnce does what JmsTemplate.receive does: it attaches with 1,000 credits, accepts one message and leaves.
// With noWait it drains, and returns nil if that brings none.
func (r *run) pollOnce(at site, address string, noWait bool) (got *message) {
	r.Helper()
	a := amqptest.Receiving(fmt.Sprint("poller", len(r.conns)), 0, address)
	a.SenderSettleMode = amqp.SenderSettleUnsettled
	asQueue(a.Source)
	l, granted := r.attach(site{router: at.router}, a), false
	var first *delivery
	l.onDelivery = func(d delivery) {
		if first == nil {
			first = &d
		}
	}
	l.onChange = func() {
		if l.open() && !granted {
			granted = true
			l.grant(1000, noWait)
		}
	}
	r.await(timeout, "a message", func() bool { return first != nil || granted && l.credit() == 0 })
	if first != nil {
		got = first.message
		l.settle(*first, messaging.Accepted)
	}
	l.close()
	r.await(timeout, "the end of the poll", func() bool { return l.ended })
	return got
}

// brokerPaths have a waypoint, whose broker is at the second router.
func brokerPaths() (list []path) {
	for name, routers := range map[string][]string{"here": {"E", "A"}, "interior": {"A", "B", "C"}, "edge": {"E1", "A", "E2"}, "mesh": {"A", "B", "C", "E"}} {
		list = append(list, path{name: "broker-" + name, routers: routers, broker: paths[5].broker})
	}
	return list
}

func (r *run) wantPolled(n int, noWait bool, pause time.Duration) {
	r.Helper()
	for i := 1; i <= n; i++ {
		if m := r.pollOnce(r.far, jobs, noWait); m == nil || m.number != i {
			r.Fatalf("poll %d brought %v: %s", i, m, r.status())
		}
		r.sleep(pause)
	}
}

// The sender does not resend, and may be gone before the polls end.
func TestPollingLosesNothing(t *testing.T) {
	for _, p := range paths[:5] {
		for _, sender := range []string{"unsettled", "presettled", "departed"} {
			t.Run(p.name+"/"+sender, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}, rtt: 6 * time.Millisecond}, func(r *run) {
					s := r.sender(r.near, jobs)
					s.presettled, s.autoClose = sender == "presettled", sender == "departed"
					s.send(12)
					r.wantPolled(12, false, 4*time.Second)
					if m := r.pollOnce(r.far, jobs, true); m != nil || r.tally().dropped > 0 {
						r.Errorf("after the last message came %v; drops: %v", m, r.drops())
					}
					if sender == "unsettled" {
						(&shareRun{run: r}).wantOutcomes(s, messaging.StateAccepted)
					}
				})
			})
		}
	}
}

func TestPollingLargeMessages(t *testing.T) {
	for _, p := range []path{paths[0], paths[4]} {
		for _, presettled := range []bool{false, true} {
			t.Run(fmt.Sprint(p.name, "/", presettled), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 300 << 10}}, func(r *run) {
					s := r.sender(r.near, jobs)
					s.presettled = presettled
					s.send(5)
					r.wantPolled(5, false, 3*time.Second)
				})
			})
		}
	}
}

// An anonymous sender's requests wait for the next poll only for a time.
func TestPollingConsumerThatStaysAway(t *testing.T) {
	for _, p := range paths[:5] {
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}}, func(r *run) {
				s := r.sender(r.near, "")
				r.after(time.Second, func() { s.sendWith(5, raw.Request(jobs)) })
				r.wantPolled(1, false, maxVacancy+2*sweepInterval)
				for _, m := range r.messages[1:] {
					if m.outcome != messaging.StateReleased {
						r.Errorf("%v is %v, want released", m, m.outcome)
					}
				}
			})
		})
	}
}

// Releasing would lose these messages, so they wait for as long as their sender does. Then they are counted.
func TestPollingKeepsWhatItsSenderWouldNotResend(t *testing.T) {
	for _, qpidJMS := range []bool{false, true} {
		for _, p := range []path{paths[0], paths[4]} {
			t.Run(fmt.Sprint(p.name, "/", qpidJMS), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}}, func(r *run) {
					s := r.sender(site{router: r.far.router, qpidJMS: qpidJMS}, jobs)
					s.presettled = !qpidJMS
					s.send(5)
					r.wantPolled(3, false, 2*maxVacancy)
					elsewhere := r.sender(r.near, jobs)
					if r.sleep(propagation); elsewhere.credit() > 0 {
						r.Errorf("another sender has credit without a receiver")
					}
					s.close()
					r.sleep(2 * sweepInterval)
					if dropped := r.tally().dropped; dropped != 2 {
						r.Errorf("%d messages count as dropped, want 2", dropped)
					}
				})
			})
		}
	}
}

// What its sender would not resend counts as dropped once, from any router and link. A persistent message is only sent back.
func TestPollingCountsWhatItsSenderWouldNotResend(t *testing.T) {
	slow.Matrix(t, 3)
	for _, p := range paths[:5] {
		for _, target := range []string{jobs, ""} {
			for _, sender := range []string{"presettled", "non-persistent", "persistent"} {
				t.Run(fmt.Sprint(p.name, "/", target, "/", sender), func(t *testing.T) {
					executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}}, func(r *run) {
						s, sections, want := r.sender(site{router: r.near.router, qpidJMS: true}, target), raw.To(jobs), 4
						if s.presettled = sender == "presettled"; sender == "persistent" {
							sections.Header, want = &messaging.Header{Durable: true}, 0
						}
						r.after(time.Second, func() { s.sendWith(5, sections) })
						r.wantPolled(1, false, maxVacancy+2*sweepInterval)
						s.close()
						r.sleep(2*sweepInterval + propagation)
						if dropped := r.tally().dropped; dropped != want {
							r.Errorf("%d messages count as dropped, want %d: %v", dropped, want, r.drops())
						}
					})
				})
			}
		}
	}
}

func TestPollingConsumerLeavesItsPrefetchToOthers(t *testing.T) {
	for _, p := range paths[:5] {
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}}, func(r *run) {
				r.sender(r.near, jobs).send(50)
				r.wantPolled(1, false, 0)
				r.awaitReceived(propagation, 49, r.worker(r.near, jobs, 100, 0))
			})
		})
	}
}

// fillQueue stores n messages at the broker.
func (r *run) fillQueue(n int) {
	s := r.readySender(r.near, jobs)
	s.send(n)
	(&shareRun{run: r}).wantOutcomes(s, messaging.StateAccepted)
}

// RabbitMQ counts even a release as an attempt.
func TestPollingAWaypointCostsNoAttempts(t *testing.T) {
	for _, p := range brokerPaths() {
		for _, noWait := range []bool{false, true} {
			t.Run(fmt.Sprint(p.name, "/", noWait), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}, rtt: 6 * time.Millisecond}, func(r *run) {
					r.fillQueue(20)
					if r.wantPolled(15, noWait, 300*time.Millisecond); r.requeued > 0 {
						r.Errorf("%d messages went back to the broker between the polls", r.requeued)
					}
					r.sleep(4 * time.Second)
					for _, m := range r.messages[15:] {
						if !m.stored || m.retries > 0 {
							r.Errorf("%v has failed %d times; it is back at the broker: %v", m, m.retries, m.stored)
						}
					}
				})
			})
		}
	}
}

func TestDrainOnAWaypoint(t *testing.T) {
	for _, p := range brokerPaths() {
		for _, rtt := range []time.Duration{0, 30 * time.Millisecond} {
			t.Run(fmt.Sprint(p.name, "/", rtt), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}, rtt: rtt}, func(r *run) {
					r.fillQueue(40)
					w := r.worker(r.far, jobs, 0, 0)
					r.await(timeout, "the attach", w.open)
					for i := range 40 {
						if w.poll(1) != 1 {
							r.Fatalf("poll %d is empty", i)
						}
					}
					for i := range 6 {
						began := time.Now()
						n := w.poll(1)
						direct := p.name == "broker-here" || p.name == "broker-edge"
						if took := time.Since(began); n != 0 || direct && took > 2*rtt+tick || took > 300*time.Millisecond+4*rtt {
							r.Errorf("poll %d of the empty queue brought %d messages in %v", i, n, took)
						}
						r.sleep(time.Duration(i) * 100 * time.Millisecond)
						if r.fillQueue(1); w.poll(1) != 1 {
							r.Fatalf("poll %d misses a message that the broker has accepted", i)
						}
					}
				})
			})
		}
	}
}

// After the answer to a drain the broker gets no credit, so a message that arrives then is left to its other consumers.
func TestDrainLeavesTheBrokerNoCredit(t *testing.T) {
	for _, p := range brokerPaths() {
		if p.name != "broker-here" && p.name != "broker-edge" { // interior routers cannot pass a drain on
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: size{bytes: 100}, rtt: 10 * time.Millisecond}, func(r *run) {
				w := r.worker(r.far, jobs, 0, 0)
				r.await(timeout, "the attach", w.open)
				r.sleep(propagation)
				queue := r.brokerQueue()
				for i := range 5 {
					before := queue.limit
					w.poll(1)
					if r.sleep(200 * time.Millisecond); queue.limit.Sub(before) != 1 {
						r.Errorf("poll %d has given the broker %d credits, want 1", i, queue.limit.Sub(before))
					}
				}
			})
		})
	}
}

// Artemis can strand a message at a link that it drains. The link is kept while it has a receiver, and replaced once after that.
func TestDrainedLinkAtArtemisIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &run{T: t, violations: map[string]*violation{}, start: time.Now()}
		router := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: jobs, ContainerID: brokerID, In: true, Capabilities: "queue"}}})
		r.mu.Lock()
		defer r.mu.Unlock()
		defer r.disconnect()
		defer r.reportViolations()
		b := r.startBroker(site{router: router, artemis: true})
		w := r.worker(site{router: router}, jobs, 0, 0)
		r.sleep(propagation)
		w.poll(1)
		if r.sleep(10 * time.Second); len(b.links) != 1 {
			r.Errorf("the broker has had %d links while the receiver stayed, want 1", len(b.links))
		}
		w.close()
		if r.sleep(time.Minute); len(b.links) != 2 || !b.links[0].ended || !b.links[1].open() {
			r.Errorf("the broker has had %d links, want a second one in place of the first", len(b.links))
		}
	})
}

// Messages that wait for the next poll cannot go back to a router that has crashed, and must not wait beside an idle worker.
func TestPolling_MessagesOfALostRouterGoOn(t *testing.T) {
	const n = 20
	executeWithoutLedger(t, cell{path: path{routers: []string{"A", "B", "C", "D"}}, size: small}, func(r *run) {
		poller := r.worker(site{router: r.routers[1]}, jobs, 1000, time.Hour, asQueue)
		sendTo(r.readySender(r.near, jobs), n, 100, jobs)
		r.awaitReceived(timeout, n, poller)
		poller.finishJob()
		poller.close()
		r.sleep(tick)
		r.unlocked(r.near.router.Crash)
		r.sleep(propagation)
		w := r.worker(r.far, jobs, 5, 0)
		r.awaitReceived(propagation+sweepInterval, n-1, w)
		if !slices.Equal(w.received, r.messages[1:]) {
			r.Errorf("the worker has received %v", w.received)
		}
	})
}
