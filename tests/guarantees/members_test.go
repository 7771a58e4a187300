package guarantees

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	queuerules "sluice/router/forward/rules"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// This file tries the table of package subscription on real routers.

type wayOfLeaving struct {
	name   string
	closes bool // the link
	leave  func(*link)
}

var waysOfLeaving = []wayOfLeaving{
	{"disconnect", false, func(l *link) { l.conn.close() }},
	{"lost", false, func(l *link) { l.conn.abort() }},
	{"detach", false, func(l *link) {
		l.conn.send(l.session.channel, &frames.Detach{Handle: l.handle})
		l.conn.close()
	}},
	{"end", false, func(l *link) {
		l.conn.send(l.session.channel, &frames.End{})
		l.conn.close()
	}},
	{"close", true, (*link).close},
}

// A fate is what becomes of the events that are published while a subscription has no worker.
type fate string

const (
	awaited   fate = "kept, and the publisher waits"
	kept      fate = "kept, and accepted"
	discarded fate = "discarded, and accepted"
)

// A memberRow is a way to subscribe to the topic event.
type memberRow struct {
	source, link string
	capabilities []amqp.Symbol
	durable      bool
	left, closed fate
}

var (
	sharedCapability = []amqp.Symbol{"shared"}
	exclusiveRow     = memberRow{event, "n", nil, true, awaited, kept}
	jmsDurableRow    = memberRow{event, "n|2", sharedCapability, true, awaited, kept}
	transientRow     = memberRow{event, "n|volatile1", sharedCapability, false, discarded, discarded}

	memberRows = map[string]memberRow{
		"share":          {"$share/n/" + event, "l", nil, false, kept, kept},
		"durable-share":  {"$share/n/" + event, "l", nil, true, awaited, kept},
		"shared-durable": jmsDurableRow,
		"transient":      transientRow,
		"shared":         {event, "m|1", sharedCapability, false, kept, kept},
		"exclusive":      exclusiveRow,
		"live":           {event, "n", nil, false, discarded, discarded},
		"declared":       {"$share/declared/" + event, "l", nil, false, awaited, awaited},
	}
)

func (row memberRow) attach() *frames.Attach {
	a := amqptest.Receiving(row.link, 0, row.source)
	a.Source.Capabilities, a.Source.ExpiryPolicy = row.capabilities, "link-detach"
	if row.durable {
		a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
	}
	return a
}

// member attaches a worker with a constant container ID, and waits until every router knows of it.
func (r *run) member(at site, a *frames.Attach, prefetch int) *worker {
	w := r.workerOn(r.dial("client", at, config.RoleNormal).begin(0, false, sessionWindow).attach(a), prefetch, 0)
	r.sleep(3 * time.Second)
	return w
}

// onRouterPaths runs a scenario on each path that has no broker.
func onRouterPaths(t *testing.T, configure func(*bubble.Options), scenario func(*run)) {
	for _, p := range paths {
		if p.configure = configure; p.broker == nil {
			t.Run(p.name, func(t *testing.T) { executeWithoutLedger(t, cell{path: p, size: small, rtt: shortRTT}, scenario) })
		}
	}
}

// wantFate publishes some events to a subscription without a worker, and then has one attach.
func (r *run) wantFate(want fate, row memberRow) {
	r.Helper()
	const n = 3
	r.sleep(propagation)
	s := r.readySender(r.near, event)
	s.send(n)
	r.sleep(5 * time.Second)
	waited := len(s.unsettled)
	w := r.member(r.far, row.attach(), 10)
	got := map[[2]int]fate{{n, n}: awaited, {0, n}: kept, {0, 0}: discarded}[[2]int{waited, len(w.received)}]
	if got != want || r.outcomes(messaging.StateAccepted) != n {
		r.Errorf("the events are %q, want %q; %d have waited: %s", got, want, waited, r.status())
	}
}

func TestMembers_EveryRowAndWayOfLeaving(t *testing.T) {
	slow.Matrix(t, 3)
	for _, name := range sortedKeys(memberRows) {
		row := memberRows[name]
		declare := func(o *bubble.Options) {
			if name == "declared" {
				o.Addresses = append(o.Addresses, config.Address{Pattern: row.source, WorkQueue: true})
			}
		}
		for _, how := range waysOfLeaving {
			t.Run(name+"/"+how.name, func(t *testing.T) {
				onRouterPaths(t, declare, func(r *run) {
					how.leave(r.member(r.far, row.attach(), 10).link)
					r.wantFate(map[bool]fate{false: row.left, true: row.closed}[how.closes], row)
				})
			})
		}
	}
}

// An attach without a source ends the subscription only if it is closed before it has given credit.
func TestMembers_LookupAndEveryWayOfLeaving(t *testing.T) {
	slow.Matrix(t, 3)
	for credit, closed := range map[int]fate{0: discarded, 10: kept} {
		for _, how := range waysOfLeaving {
			t.Run(fmt.Sprint(credit, "/", how.name), func(t *testing.T) {
				onRouterPaths(t, nil, func(r *run) {
					r.member(r.far, exclusiveRow.attach(), 10).conn.close()
					r.sleep(propagation)
					lookup := exclusiveRow.attach()
					lookup.Source = nil
					how.leave(r.member(r.far, lookup, credit).link)
					r.wantFate(map[bool]fate{false: awaited, true: closed}[how.closes], exclusiveRow)
				})
			})
		}
	}
}

func TestMembers_AnotherTopicClosesTheSubscription(t *testing.T) {
	for name, oldStays := range map[string]bool{"absent": false, "beside a worker": true} {
		t.Run(name, func(t *testing.T) {
			onRouterPaths(t, nil, func(r *run) {
				old, changed := r.member(r.far, jmsDurableRow.attach(), 10), jmsDurableRow
				if !oldStays {
					old.conn.close()
					r.sleep(propagation)
				}
				changed.source = events + "/other"
				r.member(r.near, changed.attach(), 10)
				old.conn.close()
				r.wantFate(kept, jmsDurableRow)
			})
		})
	}
}

func TestMembers_TransientWorkerTakesNoDurableEvents(t *testing.T) {
	onRouterPaths(t, nil, func(r *run) {
		early := r.member(r.near, transientRow.attach(), 10)
		r.member(r.far, jmsDurableRow.attach(), 10).conn.close()
		if early.cause == nil || early.cause.Condition != amqp.CondDetachForced {
			r.Errorf("the earlier transient worker has not been detached: %v", early.cause)
		}
		late := r.member(r.near, transientRow.attach(), 10)
		r.wantFate(awaited, jmsDurableRow)
		if len(late.received) != len(r.messages) {
			r.Errorf("the transient worker has got %d events of its own", len(late.received))
		}
	})
}

// awaitOutcomes waits until a sender has sent its backlog and has all outcomes, and checks them.
func (r *run) awaitOutcomes(s *sender, want messaging.StateKind) {
	r.Helper()
	(&shareRun{run: r}).wantOutcomes(s, want)
}

func (r *run) wantSequence(got []*message, n int) {
	r.Helper()
	if len(got) != n || !slices.IsSortedFunc(got, func(a, b *message) int { return a.number - b.number }) {
		r.Errorf("got %v, want %d events in order", got, n)
	}
}

func TestMembers_SecondExclusiveWorker(t *testing.T) {
	for _, jms := range []bool{false, true} {
		t.Run(fmt.Sprint("jms=", jms), func(t *testing.T) {
			onRouterPaths(t, nil, func(r *run) {
				first := r.member(r.far, exclusiveRow.attach(), 5)
				first.become(stopped)
				r.readySender(r.near, event).send(20)
				r.sleep(propagation)
				second := r.member(site{router: r.near.router, jms: jms}, exclusiveRow.attach(), 5)
				loser, condition, winner := first, amqp.CondStolen, second
				if jms {
					loser, condition, winner = second, amqp.CondResourceLocked, first
				}
				winner.become(working)
				r.sleep(10 * time.Second)
				if loser.cause == nil || loser.cause.Condition != condition || !winner.open() {
					r.Errorf("one link has ended with %v, want %s, and the other with %v", loser.cause, condition, winner.cause)
				}
				r.wantSequence(winner.received, 20)
			})
		})
	}
}

// Neither router knows of the other's worker when it admits its own.
func TestMembers_SimultaneousExclusiveWorkers(t *testing.T) {
	onRouterPaths(t, nil, func(r *run) {
		var workers []*worker
		for _, at := range []site{r.near, r.far} {
			workers = append(workers, r.workerOn(r.dial("client", at, config.RoleNormal).begin(0, false, sessionWindow).attach(exclusiveRow.attach()), 5, 0))
		}
		r.sleep(20 * time.Second)
		winner, loser := workers[0], workers[1]
		if !winner.open() {
			winner, loser = loser, winner
		}
		if !winner.open() || loser.cause == nil || loser.cause.Condition != amqp.CondStolen {
			r.Fatalf("the links have ended with %v and %v", winner.cause, loser.cause)
		}
		r.readySender(r.near, event).send(20)
		r.sleep(10 * time.Second)
		r.wantSequence(winner.received, 20)
	})
}

// A failing event holds back the later ones of an exclusive subscription, but only briefly.
func TestMembers_ExclusiveOrderAndAFailingEvent(t *testing.T) {
	for failure, outcome := range map[time.Duration]messaging.StateKind{5 * time.Second: messaging.StateAccepted, time.Hour: messaging.StateRejected} {
		t.Run(failure.String(), func(t *testing.T) {
			onRouterPaths(t, nil, func(r *run) {
				w, until := r.member(r.far, exclusiveRow.attach(), 1), time.Now().Add(failure)
				var done []*message
				w.decide = func() messaging.DeliveryState {
					if msg := w.pending[0].message; msg.number > 1 || time.Now().After(until) {
						done = append(done, msg)
						return messaging.Accepted
					}
					return messaging.Modified(true, false, nil)
				}
				r.readySender(r.near, event).send(5)
				r.sleep(3 * time.Second)
				if len(done) > 0 {
					r.Errorf("%v have overtaken the failing event", done)
				}
				r.sleep(4 * queuerules.BriefRetry)
				if got := r.messages[0].outcome; got != outcome {
					r.Errorf("the failing event is %v, want %v", got, outcome)
				}
				r.wantSequence(done, r.outcomes(messaging.StateAccepted))
				if len(done) < 4 {
					r.Errorf("only %v are done", done)
				}
			})
		})
	}
}

// A pre-settled event is retried for ever, but holds back the later ones only once.
func TestMembers_ExclusiveOrderAndAnEventThatFailsForEver(t *testing.T) {
	onRouterPaths(t, nil, func(r *run) {
		w, done := r.member(r.far, exclusiveRow.attach(), 1), 0
		w.decide = func() messaging.DeliveryState {
			if w.pending[0].number == 1 {
				return messaging.Modified(true, false, nil)
			}
			done++
			return messaging.Accepted
		}
		s := r.readySender(r.near, event)
		s.presettled = true
		s.send(1)
		r.sleep(2 * queuerules.BriefRetry)
		for sent := 1; sent <= 30; sent++ {
			s.send(1)
			if r.sleep(2 * time.Second); done < sent {
				r.Fatalf("event %d waits behind the failing one", sent+1)
			}
		}
		w.decide = func() messaging.DeliveryState { return messaging.Accepted }
		r.sleep(time.Minute)
	})
}

func TestMembers_LiveRejectionBesideANamedSubscription(t *testing.T) {
	for named, want := range map[bool]messaging.StateKind{false: messaging.StateRejected, true: messaging.StateAccepted} {
		t.Run(fmt.Sprint("named=", named), func(t *testing.T) {
			onRouterPaths(t, nil, func(r *run) {
				r.rejecter(r.far, event)
				if named {
					r.worker(r.far, billing, 10, 0)
				}
				r.sleep(propagation)
				s := r.readySender(r.near, event)
				s.send(3)
				r.awaitOutcomes(s, want)
			})
		})
	}
}

// An event that is too large for an absent shared subscription is rejected, and costs it none of the accepted ones.
func TestMembers_LargeEventEndsNoAbsentShare(t *testing.T) {
	for shares, bytes := range map[int]int{1: 17 << 20, 2: 9 << 20} {
		t.Run(fmt.Sprint(shares), func(t *testing.T) {
			executeWithoutLedger(t, cell{path: path{routers: []string{"A"}}, size: small}, func(r *run) {
				rows := []memberRow{memberRows["share"], memberRows["shared"]}[:shares]
				for _, row := range rows {
					r.member(r.far, row.attach(), 1).conn.close()
				}
				r.sleep(propagation)
				s := r.readySender(r.near, event)
				for _, n := range []int{100, bytes, 100} {
					s.enqueue(1, traits{target: event}.template(n, true))
					r.sleep(5 * time.Second)
				}
				if r.messages[1].outcome != messaging.StateRejected || r.outcomes(messaging.StateAccepted) != 2 {
					r.Errorf("the large event is %v: %s", r.messages[1].outcome, r.status())
				}
				for _, row := range rows {
					got := r.member(r.far, row.attach(), 5).received
					if !slices.Contains(got, r.messages[0]) || !slices.Contains(got, r.messages[2]) {
						r.Errorf("%s has kept only %v", row.source, got)
					}
				}
			})
		})
	}
}

// A shared subscription without a worker cannot keep a streamed event, so its publisher must not hear accepted.
func TestMembers_LargeEventForAnAbsentShare(t *testing.T) {
	for wholeBytes, want := range map[int64]messaging.StateKind{0: messaging.StateAccepted, 1 << 20: messaging.StateRejected} {
		configure := func(o *bubble.Options) {
			i := slices.IndexFunc(o.Addresses, func(a config.Address) bool { return a.Prefix == events })
			o.Addresses[i].WholeBytes = wholeBytes
		}
		t.Run(fmt.Sprint(wholeBytes), func(t *testing.T) {
			executeWithoutLedger(t, cell{path: path{routers: []string{"A"}, configure: configure}, size: size{bytes: 5 << 20}}, func(r *run) {
				r.member(r.far, memberRows["share"].attach(), 1).conn.close()
				r.sleep(propagation)
				s := r.readySender(r.near, event)
				s.send(1)
				r.awaitOutcomes(s, want)
				got := r.member(r.far, memberRows["share"].attach(), 1).received
				isExplained := bytes.Contains(r.messages[0].outcomeRaw, []byte("cannot keep a streamed message"))
				if (len(got) == 1) != (want == messaging.StateAccepted) || isExplained != (want == messaging.StateRejected) {
					r.Errorf("the worker has got %v, and the outcome is %q", got, r.messages[0].outcomeRaw)
				}
			})
		})
	}
}
