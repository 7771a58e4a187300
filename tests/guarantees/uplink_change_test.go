package guarantees

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// uplinkRing has the edge router E with an active uplink to A, and a standby to B. C is connected to both.
func uplinkRing(presettled bool, wholeBytes int64) cell {
	c := loggedLine("A-E-B-C")
	c.path.ring, c.presettled = true, presettled
	c.path.configure = func(o *bubble.Options) {
		withAddressKinds(0)(o)
		o.Limits = defaultLimits
		o.Limits.IdleTimeout = 0
		for i := range o.Addresses {
			o.Addresses[i].WaitingHighBytes, o.Addresses[i].WaitingLowBytes = 8<<20, 4<<20
			setWholeBytes(&o.Addresses[i], wholeBytes)
		}
	}
	return c
}

// wantSorted checks the order of messages of all sizes.
func (r *run) wantSorted(workers ...*worker) {
	r.Helper()
	for _, w := range workers {
		if !inOrder(w.received) {
			r.Errorf("%s has got the messages out of order", w.name)
		}
	}
}

func inOrder(messages []*message) bool {
	return slices.IsSortedFunc(messages, func(a, b *message) int { return a.number - b.number })
}

// wantAll checks that each worker has every message once, and that no sender has heard otherwise.
func (r *run) wantAll(workers ...*worker) {
	r.Helper()
	for _, w := range workers {
		r.eventually(2*time.Minute, func() bool { return len(w.received) >= len(r.messages) })
		missed := slices.DeleteFunc(slices.Clone(r.messages), func(m *message) bool { return slices.Contains(m.receivers, w) })
		if len(missed) > 0 || len(w.received) != len(r.messages) {
			r.Fatalf("%s has got %d of %d messages, and has missed %v", w.name, len(w.received), len(r.messages), missed)
		}
	}
	r.sleep(time.Second)
	for _, m := range r.messages {
		if !r.presettled && m.outcome != messaging.StateAccepted {
			r.Fatalf("%v is %v", m, m.outcome)
		}
	}
}

// The receiver is slow, so small and large messages wait at the edge router when its interior router stops.
func TestUplinkChange_MovesLargeMessages(t *testing.T) {
	slow.Matrix(t, 7)
	for _, address := range [][2]string{{topic, topic}, {event, billing}, {event, events + "/#"}, {jobs, jobs}} {
		for _, large := range []int{160 << 10, 3 << 20} {
			for variant := range 16 {
				presettled, anonymous, sibling, whole := variant&1 != 0, variant&2 != 0, variant&4 != 0, variant&8 != 0
				if sibling && address[0] == jobs {
					continue
				}
				name := fmt.Sprintf("%d/presettled=%v/anonymous=%v/sibling=%v/whole=%v", large, presettled, anonymous, sibling, whole)
				t.Run(address[1]+"/"+name, func(t *testing.T) {
					executeWithoutLedger(t, uplinkRing(presettled, map[bool]int64{true: 4 << 20}[whole]), func(r *run) {
						f := fixture{run: r, addressKind: addressKind{target: address[0]}, anonymous: anonymous}
						edge := site{router: r.routers[1]}
						workers := []*worker{r.worker(site{router: r.routers[3]}, address[1], 10, 3*time.Millisecond)}
						if sibling {
							workers = append(workers, r.worker(edge, address[0], 1000, 0))
						}
						r.sleep(propagation)
						s := r.readySender(edge, f.senderTarget())
						rounds := slow.Size(5, 10)
						for range rounds {
							f.offer(s, 200, 100, traits{})
							f.offer(s, 1, large, traits{})
						}
						r.sleep(700 * time.Millisecond)
						r.timeShutdown(r.routers[0])
						r.await(2*time.Minute, "the sender", func() bool { return s.sent == 201*rounds })
						r.wantAll(workers...)
						if address[0] != jobs { // jobs on the new route may overtake those that the stopping router still has
							r.wantSorted(workers...)
						}
					})
				})
			}
		}
	}
}

// The new uplink is slow to attach, and a large message arrives meanwhile. It waits without filling the memory.
func TestUplinkChange_LargeMessageArrivesBetweenUplinks(t *testing.T) {
	for _, sibling := range []bool{false, true} {
		t.Run(fmt.Sprint("sibling=", sibling), func(t *testing.T) {
			c := uplinkRing(false, 0)
			c.rtt = 200 * time.Millisecond
			executeWithoutLedger(t, c, func(r *run) {
				f := fixture{run: r, addressKind: addressKind{target: topic}}
				edge := site{router: r.routers[1]}
				workers := []*worker{r.worker(site{router: r.routers[3]}, topic, 10, 0)}
				if sibling {
					workers = append(workers, r.worker(edge, topic, 10, 0))
				}
				r.sleep(2 * propagation)
				s := r.readySender(edge, topic)
				r.unlocked(r.routers[0].Stop)
				for edge.router.Inside().Agent.Status().Interior == "A" {
					r.sleep(time.Millisecond)
				}
				f.offer(s, 3, 100, traits{})
				f.offer(s, 1, 30<<20, traits{})
				f.offer(s, 3, 100, traits{})
				r.sleep(100 * time.Millisecond)
				if s.sent != 3 || s.offset == 0 {
					r.Errorf("the sender has sent %d messages and %d bytes, want it paused in the large message", s.sent, s.offset)
				}
				r.await(time.Minute, "the sender", func() bool { return s.sent == 7 })
				r.wantAll(workers...)
				r.wantSorted(workers...)
			})
		})
	}
}

// The uplink dies with a full socket. Only the messages that it has begun to write are lost, and their sender hears of them.
func TestUplinkChange_MovesWhatTheDeadUplinkHasNotBegun(t *testing.T) {
	for _, large := range []int{100, 160 << 10, 3 << 20} {
		t.Run(fmt.Sprint(large), func(t *testing.T) {
			onSharedLine(t, shortRTT, shortRTT, 0, func(l sharedLine) {
				f := fixture{run: l.run, addressKind: addressKind{target: topic}}
				f.offer(l.publisher, 1, 100, traits{})
				l.awaitReceived(timeout, 1, l.subscriber)
				l.sleep(time.Second)
				l.toA.Stall(time.Hour)
				f.send(l.publisher, 3, 15_000, traits{})
				f.send(l.publisher, 3, 15_000, traits{})
				f.offer(l.publisher, 10, 100, traits{})
				f.offer(l.publisher, 1, large, traits{})
				f.offer(l.publisher, 10, 100, traits{})
				l.sleep(20 * time.Second)
				if len(l.messages) != 28 {
					l.Fatalf("%d of 28 messages have been sent", len(l.messages))
				}
				for i, m := range l.messages {
					arrived := len(m.receivers) == 1 && m.outcome == messaging.StateAccepted
					failed := len(m.receivers) == 0 && m.outcome == messaging.StateModified
					if !arrived && (i >= 7 || !failed) {
						l.Errorf("%v is %v, and has %d receivers", m, m.outcome, len(m.receivers))
					}
				}
				l.wantSorted(l.subscriber)
			})
		})
	}
}

// Large messages of several senders arrive between two uplinks, and compete for a subscriber at the edge router.
func TestUplinkChange_LargeMessagesOfSeveralSenders(t *testing.T) {
	c := uplinkRing(false, 0)
	c.rtt = 200 * time.Millisecond
	executeWithoutLedger(t, c, func(r *run) {
		f := fixture{run: r, addressKind: addressKind{target: topic}}
		edge := site{router: r.routers[1]}
		workers := []*worker{r.worker(site{router: r.routers[3]}, topic, 10, 0), r.worker(edge, topic, 10, 0)}
		r.sleep(2 * propagation)
		senders := []*sender{r.readySender(edge, topic), r.readySender(edge, topic), r.readySender(edge, topic)}
		r.unlocked(r.routers[0].Stop)
		for edge.router.Inside().Agent.Status().Interior == "A" {
			r.sleep(time.Millisecond)
		}
		for _, s := range senders {
			f.offer(s, 1, 10<<20, traits{})
		}
		r.await(time.Minute, "the senders", func() bool {
			return !slices.ContainsFunc(senders, func(s *sender) bool { return s.sent == 0 })
		})
		r.wantAll(workers...)
	})
}
