package guarantees

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// onEachPath runs a scenario on the paths without a broker.
func onEachPath(t *testing.T, c cell, scenario func(*run)) {
	for _, p := range paths[:5] {
		p.configure = c.path.configure
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: c.size, presettled: c.presettled, rtt: c.rtt}, scenario)
		})
	}
}

// hoarder attaches a worker that takes n messages and settles none.
func (r *run) hoarder(n int) *worker {
	w := r.worker(r.far, jobs, 0, 0)
	w.become(stopped)
	r.await(timeout, "the attach", func() bool { return w.attached })
	w.grant(n, false)
	r.sleep(propagation)
	return w
}

// outcomes counts the messages that have this outcome.
func (r *run) outcomes(kind messaging.StateKind) (n int) {
	for _, m := range r.messages {
		if m.hasOutcome && m.outcome == kind {
			n++
		}
	}
	return n
}

// wantNext attaches a worker, and checks that it gets exactly these messages, in order. It returns their delivery counts.
func (r *run) wantNext(want []*message) (counts []uint32) {
	r.Helper()
	next := r.worker(r.far, jobs, 10, 0)
	record := next.onDelivery
	next.onDelivery = func(d delivery) {
		var header messaging.Header
		if envelope, _ := messaging.Scan(next.payload, messaging.SectionHeader); envelope.Header.Len() > 0 {
			decoder := encoding.NewDecoder(envelope.Header.Of(next.payload))
			header, _ = messaging.DecodeHeader(&decoder)
		}
		counts = append(counts, header.DeliveryCount)
		record(d)
	}
	r.awaitReceived(timeout, len(want), next)
	r.sleep(propagation)
	if !slices.Equal(next.received, want) {
		r.Errorf("the next receiver got %v, want %v", next.received, want)
	}
	return counts
}

// never is the answersDrain of a sender that ignores the request to drain, as most libraries do.
func never() bool { return false }

var departures = map[string]func(*worker){
	"close":  func(w *worker) { w.close() },
	"detach": func(w *worker) { w.detach() },
	"crash":  func(w *worker) { w.conn.abort() },
	"release and detach": func(w *worker) { // as Proton does
		for _, d := range w.pending {
			w.settle(d, messaging.Released)
		}
		w.detach()
	},
}

// The only receiver leaves with prefetched messages and a backlog, and the sender goes on sending.
func TestDeparture_MessagesGoToTheNextReceiver(t *testing.T) {
	for how, leave := range departures {
		for _, rtt := range []time.Duration{0, burstRTT} {
			t.Run(fmt.Sprint(how, "/", rtt), func(t *testing.T) {
				onEachPath(t, cell{size: small, rtt: rtt}, func(r *run) {
					first := r.hoarder(5)
					s := r.readySender(r.near, jobs)
					s.answersDrain = never
					s.send(10)
					r.awaitReceived(timeout, 5, first)
					first.finishJob()
					r.sleep(propagation)
					leave(first)
					r.sleep(propagation)
					s.send(10)
					r.sleep(2 * maxVacancy)
					counts := r.wantNext(r.messages[1:])
					if want := append([]uint32{1, 1, 1, 1}, make([]uint32, 15)...); !slices.Equal(counts, want) {
						r.Errorf("the delivery counts are %v, want %v", counts, want)
					}
					if n := r.outcomes(messaging.StateAccepted); n != 20 {
						r.Errorf("%d of 20 messages are accepted: %s", n, r.status())
					}
				})
			})
		}
	}
}

// A queue consumer's messages survive its crash too.
func TestDeparture_QueueConsumerCrashes(t *testing.T) {
	onEachPath(t, cell{size: small}, func(r *run) {
		first := r.worker(r.far, jobs, 10, time.Hour, func(s *messaging.Source) { s.Capabilities = []amqp.Symbol{"queue"} })
		r.readySender(r.near, jobs).send(5)
		r.awaitReceived(timeout, 5, first)
		first.conn.abort()
		r.sleep(propagation)
		r.wantNext(r.messages)
	})
}

// Pre-settled messages wait for the next receiver, but are delivered at most once.
func TestDeparture_PresettledMessages(t *testing.T) {
	onEachPath(t, cell{size: small, presettled: true}, func(r *run) {
		first := r.hoarder(5)
		r.readySender(r.near, jobs).send(10)
		r.awaitReceived(timeout, 5, first)
		first.conn.abort()
		r.sleep(propagation)
		r.wantNext(r.messages[5:])
	})
}

// A message that makes every receiver leave returns to its sender, and those behind it are processed.
func TestDeparture_BadMessageEnds(t *testing.T) {
	for _, how := range []string{"close", "crash"} {
		t.Run(how, func(t *testing.T) {
			onEachPath(t, cell{size: small}, func(r *run) {
				r.sender(r.near, jobs).send(3)
				attempts := 0
				for ; attempts < 20 && r.outcomes(messaging.StateModified) == 0; attempts++ {
					w := r.hoarder(3)
					r.awaitReceived(timeout, 3, w)
					departures[how](w)
					r.sleep(propagation)
				}
				if attempts != 10 || !r.messages[0].hasOutcome {
					r.Fatalf("after %d attempts: %s", attempts, r.status())
				}
				r.wantNext(r.messages[1:])
			})
		})
	}
}

// These senders hear of a departure at once, and without the annotations that routers use.
func TestDeparture_SendersThatAreTold(t *testing.T) {
	for _, sender := range []string{"anonymous", "pause", "release"} {
		for how, want := range map[string]messaging.DeliveryState{"close": messaging.Released, "crash": messaging.Modified(true, false, nil)} {
			target, setting := jobs, sender
			if sender == "anonymous" {
				target, setting = "", "wait"
			}
			p := path{configure: func(o *bubble.Options) { o.Addresses[0].WithoutReceiver = setting }}
			t.Run(sender+"/"+how, func(t *testing.T) {
				onEachPath(t, cell{path: p, size: small}, func(r *run) {
					first := r.hoarder(3)
					r.readySender(r.near, target).sendWith(3, raw.Request(jobs))
					r.awaitReceived(timeout, 3, first)
					first.finishJob()
					departures[how](first)
					r.sleep(propagation)
					for _, m := range r.messages[1:] {
						if m.outcome != want.Kind || !slices.Equal(m.outcomeRaw, want.Raw) {
							r.Errorf("%v is %v %q, want %v", m, m.outcome, m.outcomeRaw, want.Kind)
						}
					}
				})
			})
		}
	}
}

// A receiver that stays attached may release a message, and its sender hears that.
func TestDeparture_ReleaseReachesTheSender(t *testing.T) {
	onEachPath(t, cell{size: small}, func(r *run) {
		w := r.hoarder(2)
		r.readySender(r.near, jobs).send(2)
		r.awaitReceived(timeout, 2, w)
		w.finishJob()
		w.settle(w.pending[0], messaging.Released)
		if r.sleep(propagation); r.outcomes(messaging.StateReleased) != 1 {
			r.Errorf("no release: %s", r.status())
		}
	})
}

func TestDeparture_EndOfTheWait(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*run, *sender)
		want messaging.StateKind
	}{
		"sender leaves": {func(r *run, s *sender) { s.close(); r.sleep(tick) }, messaging.StateNone},
		"ttl":           {func(r *run, _ *sender) { r.sleep(time.Minute) }, messaging.StateModified},
		"stop":          {func(r *run, _ *sender) { r.shutDown(r.near) }, messaging.StateReleased},
		"reload": {func(r *run, _ *sender) {
			r.unlocked(func() { r.near.router.ReloadWith(config.Address{Prefix: "rest", WithoutReceiver: "pause"}) })
			r.sleep(2 * sweepInterval)
		}, messaging.StateReleased},
	} {
		t.Run(name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: paths[0], size: small}, func(r *run) {
				w := r.worker(r.far, "rest", 0, 0)
				r.sender(r.near, "rest") // keeps the address in use
				s := r.readySender(r.near, "rest")
				w.close()
				s.sendWith(3, &messaging.Message{Header: &messaging.Header{TTL: 30_000, HasTTL: true}})
				r.sleep(5 * time.Second)
				a := r.near.router.Address("rest")
				if n := a.Measure().Waiting; n != 3 {
					r.Fatalf("%d messages wait, want 3", n)
				}
				c.end(r, s)
				if n := a.Measure().Waiting; n != 0 || r.messages[2].outcome != c.want {
					r.Errorf("%d messages wait, and the last is %v, want %v", n, r.messages[2].outcome, c.want)
				}
			})
		})
	}
}

// What was crossing between routers is sent again.
func TestDeparture_ReceiversRouterCrashes(t *testing.T) {
	for _, p := range paths[1:5] {
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
				first := r.hoarder(5)
				r.readySender(r.near, jobs).send(10)
				r.awaitReceived(timeout, 5, first)
				r.unlocked(r.far.router.Crash)
				r.sleep(5 * time.Second)
				r.far = r.near
				r.wantNext(r.messages)
			})
		})
	}
}

func withHighBytes(o *bubble.Options) {
	o.Addresses[0].WaitingHighBytes, o.Addresses[0].WaitingLowBytes = 2<<20, 1<<20
}

// A receiver that settles nothing gets all that it has credit for, and only a bounded part of that is kept.
func TestDeparture_KeepingStopsNobody(t *testing.T) {
	executeWithoutLedger(t, cell{path: path{routers: []string{"A"}, configure: withHighBytes}, size: size{bytes: 50_000}}, func(r *run) {
		w := r.hoarder(200)
		r.readySender(r.near, jobs).send(200)
		r.awaitReceived(timeout, 200, w)
		if kept := r.near.router.Address(jobs).View().Retained; kept < 2<<20 || kept > 3<<20 {
			r.Errorf("%d bytes are kept, want about 2 MiB", kept)
		}
	})
}

// Without a receiver, a sender that is alone on its connection is paused. One that is not has its excess released.
func TestDeparture_WaitingStopsNoOtherLink(t *testing.T) {
	for _, c := range []struct {
		messages, bytes int
		shared          bool
		least, most     int // messages that wait
	}{
		{100, 100_000, false, 100, 100},
		{100, 100_000, true, 20, 22},
		{1, 10 << 20, false, 1, 1},
		{1, 10 << 20, true, 0, 0},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			executeWithoutLedger(t, cell{path: path{routers: []string{"A"}, configure: withHighBytes}, size: size{bytes: c.bytes}}, func(r *run) {
				w := r.worker(r.far, jobs, 0, 0)
				s := r.readySender(r.near, jobs)
				s.answersDrain = never
				w.close()
				r.sleep(tick)
				s.send(c.messages)
				if r.sleep(time.Second); c.shared {
					s.session.attach(amqptest.Sending("other", 1, orders))
				}
				r.sleep(5 * time.Second)
				waiting := c.messages - r.outcomes(messaging.StateReleased)
				if waiting < c.least || waiting > c.most {
					r.Fatalf("%d messages wait, want %d to %d: %s", waiting, c.least, c.most, r.status())
				}
				r.awaitReceived(timeout, waiting, r.worker(r.far, jobs, 10, 0))
			})
		})
	}
}

// A receiver leaves with the messages of two senders, of which one has left too.
func TestDeparture_OnlyAttachedSendersWait(t *testing.T) {
	onEachPath(t, cell{size: small}, func(r *run) {
		w := r.hoarder(10)
		r.readySender(r.near, jobs).send(5)
		r.awaitReceived(timeout, 5, w)
		gone := r.readySender(r.near, jobs)
		gone.autoClose = true
		gone.send(5)
		r.awaitReceived(timeout, 10, w)
		r.sleep(propagation)
		w.conn.abort()
		r.sleep(propagation)
		r.wantNext(r.messages[:5])
	})
}

// Messages that a consumer has only prefetched do not count as failed attempts.
func TestDeparture_PrefetchIsNoFailure(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[0], size: small}, func(r *run) {
		w := r.hoarder(5)
		r.readySender(r.near, jobs).send(5)
		r.awaitReceived(timeout, 5, w)
		w.finishJob()
		w.close()
		r.sleep(2 * sweepInterval)
		if n := r.near.router.Inside().Balance().FailedAttempts; n != 0 {
			r.Errorf("%d attempts have failed", n)
		}
	})
}

// Gathered messages that are kept count towards their sender's quota, so they leave the memory for gathering to others.
func TestDeparture_KeepsFewGatheredMessages(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[0], size: size{bytes: 1 << 20}}, func(r *run) {
		r.near.router.Memory().SetLimit(64 << 20)
		w := r.hoarder(12)
		r.readySender(r.near, jobs).send(12)
		r.awaitReceived(timeout, 12, w)
		if kept := r.near.router.Address(jobs).View().Retained; kept == 0 || kept > 6<<20 {
			r.Errorf("%d bytes are kept, want about a quarter of a quota of 16 MiB", kept)
		}
	})
}
