package guarantees

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

const jobTimeout = 8 * time.Second

// TestWorkQueue runs each event for both settings, in every placement, with senders that never resend.
func TestWorkQueue(t *testing.T) {
	slow.Matrix(t, 11)
	scenarios := []struct {
		name string
		run  func(*fixture)
	}{
		{"LongAbsence", jobsOutlastLongAbsence},
		{"Refused", refusedJobIsRetried},
		{"RefusedByPolls", jobThatFailsEachPollEnds},
		{"TimedOut", timedOutJobIsRetried},
		{"Prefetched", prefetchedJobsDoNotTimeOut},
		{"Poison", poisonJobIsRejected},
		{"Large", largeJobIsRetried},
		{"WorkersRouter", jobsOutlastWorkersRouter},
		{"OwnRouter", stoppedRouterGivesNoOutcome},
	}
	for _, scenario := range scenarios {
		for _, p := range append(slices.Clone(placements), paths[1], paths[4]) {
			p.configure = func(o *bubble.Options) {
				if strings.HasPrefix(scenario.name, "Refused") { // these count the attempts
					retryBriefly(o)
				}
				for i := range o.Addresses {
					o.Addresses[i].UnsettledTimeout = jobTimeout
				}
			}
			for _, f := range fixtures(kindsNamed("work-queue", "single-active"), []*bottleneck{slowSettlement}) {
				for _, presettled := range []bool{false, true} {
					c := cell{path: p, size: small, presettled: presettled}
					name := fmt.Sprint(scenario.name, "/", p.name, len(p.routers), "/", f.cellName(c))
					t.Run(name, func(t *testing.T) { f.execute(t, c, scenario.run) })
				}
			}
		}
	}
}

// heedlessSender keeps its credit when it is asked to drain, like most libraries.
func (f *fixture) heedlessSender() *sender {
	s := f.newSender()
	s.answersDrain = func() bool { return false }
	return s
}

// wantDone attaches a worker, which must get exactly these jobs.
func (f *fixture) wantDone(batches ...batch) {
	f.Helper()
	w := f.worker(f.far, f.source, 10, 0)
	f.sleep(2 * time.Second)
	f.wantReceived(w, batches...)
	f.wantDropped(0)
}

// wantRejected checks that the only job of a batch has failed visibly.
func (f *fixture) wantRejected(b batch, reason string) {
	f.Helper()
	f.wantOutcomes(b, messaging.StateRejected)
	f.wantDropped(1)
	if m := b.in(f.messages)[0]; !f.presettled && !bytes.Contains(m.outcomeRaw, []byte(reason)) {
		f.Errorf("the outcome %q lacks the reason %q", m.outcomeRaw, reason)
	}
}

func jobsOutlastLongAbsence(f *fixture) {
	f.attachReceivers()
	s := f.heedlessSender()
	first := f.send(s, 20, 100, traits{})
	f.slow.close()
	f.sleep(propagation)
	second := f.send(s, 20, 100, traits{})
	s.close()
	f.sleep(70 * time.Second)
	if problems := f.near.router.Inside().Problems(); len(problems) != 1 || problems[0].Name != f.source {
		f.Errorf("want the queue as the only problem, got %+v", problems)
	}
	late := f.sender(f.near, f.source)
	f.sleep(propagation)
	if late.credit() > 0 {
		f.Error("a new link has credit without a worker")
	}
	f.wantDone(first, second)
}

func refusedJobIsRetried(f *fixture) {
	w := f.worker(f.far, f.source, 1, 0)
	answers := []messaging.DeliveryState{messaging.Released, messaging.Modified(true, false, nil), messaging.Accepted, messaging.Accepted}
	w.decide = func() (outcome messaging.DeliveryState) {
		if len(answers) == 0 {
			return messaging.Released
		}
		outcome, answers = answers[0], answers[1:]
		return outcome
	}
	s := f.newSender()
	both := f.send(s, 2, 100, traits{})
	f.sleep(4 * time.Second)
	f.wantOutcomes(both, messaging.StateAccepted)
	if f.source == serial && slices.Index(w.received, f.messages[1]) != 3 {
		f.Errorf("the second job has not waited for the first: %v", w.received)
	}
	hopeless := f.send(s, 1, 100, traits{})
	f.sleep(7 * time.Second)
	if n := len(hopeless.in(w.received)); n != 5 {
		f.Errorf("the job had %d attempts, want 5", n)
	}
	f.wantRejected(hopeless, "used up its attempts")
}

func jobThatFailsEachPollEnds(f *fixture) {
	w := f.worker(f.far, f.source, 0, 0)
	job := f.send(f.newSender(), 1, 100, traits{})
	for range 22 {
		w.decide = func() messaging.DeliveryState { return messaging.Modified(true, false, nil) }
		w.grant(1, false)
		f.sleep(propagation)
		w.close()
		f.sleep(propagation)
		w = f.worker(f.far, f.source, 0, 0)
		f.sleep(tick)
	}
	f.wantRejected(job, "used up its attempts")
}

func timedOutJobIsRetried(f *fixture) {
	f.attachReceivers()
	job := f.send(f.newSender(), 1, 100, traits{})
	other := f.worker(f.near, f.source, 10, 0)
	f.sleep(jobTimeout + 4*sweepInterval)
	f.wantReceived(f.slow.worker, job)
	f.wantReceived(other, job)
	f.wantOutcomes(job, messaging.StateAccepted)
}

// Until the worker hangs.
func prefetchedJobsDoNotTimeOut(f *fixture) {
	w, s := f.worker(f.far, f.source, 100, time.Second), f.newSender()
	all := f.send(s, 20, 100, traits{})
	f.sleep(21 * time.Second)
	f.wantReceived(w, all)
	f.wantOutcomes(all, messaging.StateAccepted)
	if f.source == tasks {
		w.become(stopped)
		held := f.send(s, 20, 100, traits{})
		other := f.worker(f.far, f.source, 100, 0)
		f.awaitReceived(2*jobTimeout+5*sweepInterval, held.count, other)
	}
}

func poisonJobIsRejected(f *fixture) {
	f.attachReceivers()
	s := f.newSender()
	poison, innocent := f.send(s, 1, 100, traits{}), f.send(s, 5, 100, traits{})
	w := f.slow.worker
	// Each router counts the crashes that it has heard of.
	for i := 0; i < 10 || i < 10*len(f.routers) && len(poison.in(w.received)) > 0; i++ {
		f.wantReceived(w, poison, innocent)
		w.conn.abort()
		f.sleep(tick)
		w = f.worker(f.far, f.source, 10, time.Hour)
		f.sleep(propagation)
	}
	f.wantReceived(w, innocent)
	f.wantRejected(poison, "workers were lost")
}

// The first worker dies in the middle of the message, and the second after its end.
func largeJobIsRetried(f *fixture) {
	f.attachReceivers()
	s := f.newSender()
	s.stallAt = 500 << 10
	job := f.send(s, 1, 1<<20, traits{})
	f.slow.conn.abort()
	f.sleep(propagation)
	w := f.worker(f.far, f.source, 10, time.Hour)
	s.stallAt = 0
	last := f.send(s, 1, 100, traits{})
	f.sleep(propagation)
	f.wantReceived(w, job, last)
	w.conn.abort()
	f.sleep(propagation)
	f.wantDone(job, last)
	f.wantOutcomes(job, messaging.StateAccepted)
}

// The router in the middle returns these jobs as failed. They must not alternate with later jobs, as retried ones do.
func TestWorkQueue_OrderOutlastsTheWorkersRouter(t *testing.T) {
	f := fixture{addressKind: kindsNamed("work-queue")[0], bottleneck: slowSettlement}
	f.execute(t, cell{path: path{routers: []string{"A", "B", "C"}}, size: small, presettled: true}, jobsOutlastWorkersRouter)
}

func jobsOutlastWorkersRouter(f *fixture) {
	if f.near.router == f.far.router {
		f.Skip("the worker has no router of its own")
	}
	f.attachReceivers()
	s := f.heedlessSender()
	var all []batch
	for _, stop := range []func(*bubble.Router){(*bubble.Router).Crash, (*bubble.Router).Stop} {
		all = append(all, f.send(s, 10, 100, traits{}))
		f.unlocked(func() { stop(f.far.router) })
		f.sleep(propagation)
		f.slow.conn.abort()
		all = append(all, f.send(s, 10, 100, traits{}))
		f.unlocked(func() { f.far.router = f.far.router.Restart() })
		f.sleep(maxBackoff)
		f.slow = &consumer{worker: f.worker(f.far, f.source, 100, time.Hour)}
		f.sleep(propagation)
		f.wantReceived(f.slow.worker, all...)
	}
	for _, d := range f.slow.pending {
		f.slow.answer(d, messaging.Accepted)
	}
	f.sleep(tick)
	for _, b := range all {
		f.wantOutcomes(b, messaging.StateAccepted)
	}
}

func stoppedRouterGivesNoOutcome(f *fixture) {
	f.worker(f.far, f.source, 5, time.Hour)
	f.send(f.heedlessSender(), 10, 100, traits{})
	f.sleep(propagation)
	f.shutDown(f.near)
	for _, m := range f.messages {
		if m.hasOutcome {
			f.Fatalf("%v is %v", m, m.outcome)
		}
	}
}

func TestWorkQueue_JobTooLargeToKeepIsRejected(t *testing.T) {
	slow.Matrix(t, 5)
	for _, p := range placements {
		t.Run(p.name, func(t *testing.T) {
			f := fixture{addressKind: kindsNamed("work-queue")[0], bottleneck: slowSettlement}
			f.execute(t, cell{path: p, size: small}, func(f *fixture) {
				f.attachReceivers()
				job := f.send(f.newSender(), 1, 48<<20, traits{})
				f.awaitReceived(timeout, 1, f.slow.worker)
				f.slow.conn.abort()
				f.sleep(propagation)
				f.wantRejected(job, "too large to keep")
			})
		})
	}
}

func TestWorkQueue_WorkerMayAskForSettledJobs(t *testing.T) {
	for _, p := range placements {
		t.Run(p.name, func(t *testing.T) {
			execute(t, cell{path: p, size: small, presettled: true}, func(r *run) {
				a := amqptest.Receiving("worker", 0, tasks)
				a.SenderSettleMode = amqp.SenderSettleSettled
				w := r.workerOn(r.attach(r.far, a), 10, 0)
				r.readySender(r.near, tasks).send(30)
				r.awaitReceived(timeout, 30, w)
				if len(r.messages[29].settledFor) != 1 {
					r.Error("the job has come unsettled")
				}
			})
		})
	}
}

func TestWorkQueue_ReloadCoversWaitingMessages(t *testing.T) {
	f := fixture{addressKind: addressKind{target: "plain", source: "plain"}}
	f.execute(t, cell{path: placements[0], size: small}, func(f *fixture) {
		f.worker(f.far, f.source, 0, 0)
		job := f.send(f.newSender(), 1, 100, traits{ttl: time.Second})
		f.unlocked(func() { f.near.router.ReloadWith(config.Address{Prefix: f.source, WorkQueue: true}) })
		f.sleep(3 * time.Second)
		f.wantRejected(job, "expired before a worker")
	})
}

func TestWorkQueue_QueuesWithoutWorkersAreLimited(t *testing.T) {
	f := fixture{addressKind: kindsNamed("work-queue")[0], anonymous: true}
	f.execute(t, cell{path: placements[0], size: small}, func(f *fixture) {
		for i := range 4096 / 128 {
			s := f.newSender()
			for j := range 128 {
				f.offer(s, 1, 8, traits{target: fmt.Sprint(tasks, "/", i, "/", j), ttl: 2 * time.Second})
			}
		}
		s := f.newSender()
		f.wantRejected(f.send(s, 1, 100, traits{}), "4096 work queues")
		f.wantServed(s, f.readyWorker(tasks+"/attended"))
		f.sleep(4 * time.Second)
		f.wantDone(f.send(s, 1, 100, traits{}))
	})
}

func (f *fixture) readyWorker(source string) *worker {
	w := f.worker(f.far, source, 1000, 0)
	f.sleep(tick)
	return w
}

func TestWorkQueue_BrokerGetsItsMessagesBack(t *testing.T) {
	for _, address := range []string{tasks, serial, retried} {
		for _, p := range placements {
			p.configure = func(o *bubble.Options) {
				withDeadLetters(o)
				o.AutoLinks = []config.AutoLink{{Address: address, ContainerID: brokerID, In: true}}
			}
			t.Run(address+"/"+p.name, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
					r.messages = []*message{{number: 1, template: newTemplate(nil, 100), sender: &sender{link: new(link)}}}
					b := r.startBroker(r.near)
					b.queue = slices.Clone(r.messages)
					w := r.worker(r.far, address, 1, time.Hour)
					r.awaitReceived(timeout, 1, w)
					w.conn.abort()
					r.sleep(5 * time.Second)
					if len(b.queue) != 1 {
						r.Errorf("the broker has %d messages, want 1", len(b.queue))
					}
				})
			})
		}
	}
}

func TestRedeliver(t *testing.T) {
	for name, scenario := range map[string]func(*fixture){
		"Poison": redeliveredPoisonEnds, "SenderLeft": redeliversAfterSenderLeft, "Standby": standbyGetsUnsettledFirst,
	} {
		for _, p := range placements {
			p.configure = func(o *bubble.Options) {
				o.Addresses = append(o.Addresses, config.Address{Prefix: "again", Redeliver: true, Fallback: name == "Standby"})
			}
			f := fixture{addressKind: addressKind{target: "again", source: "again"}}
			t.Run(name+"/"+p.name, func(t *testing.T) { f.execute(t, cell{path: p, size: small}, scenario) })
		}
	}
}

// replace kills a worker after its successor has attached.
func (f *fixture) replace(w *worker, prefetch int) *worker {
	next := f.worker(f.far, f.source, 0, time.Hour)
	f.sleep(propagation)
	w.conn.abort()
	f.sleep(tick)
	next.grant(prefetch, false)
	f.sleep(tick)
	return next
}

func redeliveredPoisonEnds(f *fixture) {
	w := f.worker(f.far, f.source, 10, time.Hour)
	poison := f.send(f.newSender(), 1, 100, traits{})
	for range 10 {
		f.wantReceived(w, poison)
		w = f.replace(w, 10)
	}
	f.wantReceived(w)
	f.wantOutcomes(poison, messaging.StateModified)
}

func redeliversAfterSenderLeft(f *fixture) {
	w, s := f.worker(f.far, f.source, 10, time.Hour), f.newSender()
	all := f.send(s, 20, 100, traits{})
	s.close()
	f.wantReceived(f.replace(f.replace(w, 20), 20), all)
}

func standbyGetsUnsettledFirst(f *fixture) {
	primary, standby := f.worker(f.far, f.source, 10, time.Hour), f.worker(f.far, f.source, 100, 0, asFallback)
	f.sleep(propagation)
	all := f.send(f.newSender(), 50, 100, traits{})
	primary.conn.abort()
	f.sleep(propagation)
	f.wantReceived(standby, all)
}
