package guarantees

import (
	"bytes"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

const billing = "$share/billing/" + event

// keepTime is how long a named subscription outlives its last worker.
var keepTime = config.DefaultAddress().KeepSubscription

// A shareRun has a shared subscription, and beside the sender a monitor whose accepted would hide its losses.
type shareRun struct {
	*run
	monitor *worker
}

var shareScenarios = []struct {
	name      string
	run       func(*shareRun)
	configure func(*bubble.Options)
}{
	{name: "RefusedGoesToAnother", run: refusedGoesToAnother},
	{name: "RefusedByAll", run: refusedByAll},
	{name: "RefusedBesideStopped", run: refusedBesideStopped},
	{name: "FailureReachesSender", run: failureReachesSender},
	{name: "Undeliverable", run: undeliverable},
	{name: "RollingRestart", run: rollingRestart},
	{name: "Poison", run: poisonMessage},
	{name: "SenderLeft", run: refusedAfterSenderLeft},
	{name: "SenderLeftEarlier", run: sentAfterSenderLeft},
	{name: "ForgedOutcome", run: forgedOutcome},
	{name: "LastWorkerLeaves", run: shareEnds},
	{name: "Expiry", run: shareExpiry},
	{name: "WorkerDiesInStream", run: workerDiesInStream},
	{name: "WorkerReleasesStream", run: workerReleasesStream},
	{name: "RefusedBehindStream", run: refusedBehindStream},
	{name: "WorkerDiesBehindStream", run: func(r *shareRun) { failsBehindStream(r, func(w *worker) { w.conn.abort() }) }},
	{name: "Batches", run: acknowledgesInBatches},
	{name: "Skipped", run: shareSkipped, configure: func(o *bubble.Options) {
		for i := range o.Addresses {
			if o.Addresses[i].Distribution == config.Topic {
				o.Addresses[i].MulticastPatience = time.Second
			}
		}
	}},
}

func TestSharedSubscriptionKeeps(t *testing.T) {
	slow.Matrix(t, 5)
	for _, s := range shareScenarios {
		for _, p := range paths {
			if p.configure = s.configure; p.broker != nil {
				continue
			}
			t.Run(s.name+"/"+p.name, func(t *testing.T) {
				if strings.HasSuffix(s.name, "Stream") {
					bubble.StreamAll(t)
				}
				executeWithoutLedger(t, cell{path: p, size: small, rtt: 30 * time.Millisecond}, func(r *run) {
					s.run(&shareRun{r, r.worker(site{router: r.near.router}, event, 1000, 0)})
				})
			})
		}
	}
}

// publish sends n messages once all routers know of the workers.
func (r *shareRun) publish(n int) *sender {
	r.sleep(propagation)
	s := r.readySender(r.near, event)
	s.send(n)
	return s
}

// holder is a worker that takes messages and does not settle them.
func (r *shareRun) holder(at site, credit int) *worker {
	w := r.worker(at, billing, 0, 0)
	r.await(timeout, "the attach", w.open)
	w.state = stopped
	w.grant(credit, false)
	return w
}

func (r *shareRun) refuser(at site, outcome messaging.DeliveryState) *worker {
	w := r.worker(at, billing, 10, 0)
	w.decide = func() messaging.DeliveryState { return outcome }
	return w
}

func (r *shareRun) wantOutcomes(s *sender, want messaging.StateKind) {
	r.Helper()
	r.await(2*timeout, "all outcomes", func() bool { return len(s.backlog) == 0 && !s.waiting() })
	for _, m := range r.messages {
		if m.sender == s && (m.outcome != want || bytes.Contains(m.outcomeRaw, []byte("x-opt-sluice"))) {
			r.Fatalf("%v: %v %q, want %v", m, m.outcome, m.outcomeRaw, want)
		}
	}
}

// problems are the texts of a kind at all routers.
func (r *run) problems(kind measure.ProblemKind) (texts []string) {
	r.unlocked(func() {
		for _, router := range r.routers {
			for _, p := range router.Inside().Problems() {
				if p.Kind == kind {
					texts = append(texts, p.Text)
				}
			}
		}
	})
	return texts
}

// wantLost checks the rows of the subscription, and its problem.
func (r *shareRun) wantLost(n int, why string) {
	r.Helper()
	lost := 0
	for _, router := range r.routers {
		for _, row := range router.Inside().Subscriptions() {
			if row.Share == "billing" {
				lost += int(row.Lost)
			}
		}
	}
	texts, want := r.problems(measure.SubscriptionLoss), fmt.Sprintf("%q has lost %d message", billing, n)
	if lost != n || len(texts) != min(n, 1) || n > 0 && (!strings.Contains(texts[0], want) || !regexp.MustCompile(why).MatchString(texts[0])) {
		r.Errorf("%d messages are counted as lost, with the problems %q; want %d, and %q", lost, texts, n, why)
	}
}

// Workers that refuse everything have the lowest load, and yet a slow one gets every message.
func refusedGoesToAnother(r *shareRun) {
	const n = 40
	refusers := []*worker{r.refuser(r.near, messaging.Released), r.refuser(r.far, tryAgain)}
	slow := r.worker(r.far, billing, 1, 300*time.Millisecond)
	r.wantOutcomes(r.publish(n), messaging.StateAccepted)
	r.awaitEachOnce(n, slow)
	r.wantLost(0, "")
	for _, w := range refusers {
		if len(w.received) > 2*maxRounds*n {
			r.Errorf("%s was offered %d messages %d times", w.name, n, len(w.received))
		}
	}
}

func refusedByAll(r *shareRun) {
	const n = 30
	workers := []*worker{r.refuser(r.far, messaging.Released), r.refuser(r.far, tryAgain), r.refuser(r.near, messaging.Released)}
	r.wantOutcomes(r.publish(n), messaging.StateRejected)
	for _, w := range workers {
		// The first round at an edge router may be over before its link to the other workers is attached.
		hasExtraRound := strings.HasPrefix(r.near.router.ID, "E") && w.conn.router == r.near.router && len(w.received) == (maxRounds+1)*n
		if len(w.received) != maxRounds*n && !hasExtraRound {
			r.Errorf("%s was offered %d messages %d times, want %d times each", w.name, n, len(w.received), maxRounds)
		}
	}
	r.wantLost(n, "used up its attempts")
	r.sleep(11 * time.Minute)
	if texts := r.problems(measure.SubscriptionLoss); len(texts) > 0 {
		r.Errorf("long after the loss: %q", texts)
	}
}

// A worker without credit does not keep a message from the one that has released it once.
func refusedBesideStopped(r *shareRun) {
	r.holder(r.far, 0)
	w := r.worker(r.far, billing, 10, 0)
	w.decide = func() messaging.DeliveryState {
		if len(w.received) == 1 {
			return messaging.Released
		}
		return messaging.Accepted
	}
	r.wantOutcomes(r.publish(1), messaging.StateAccepted)
	r.awaitReceived(0, 2, w)
	r.wantLost(0, "")
}

func failureReachesSender(r *shareRun) {
	r.monitor.leave()
	outcome := messaging.Released
	w := r.refuser(r.far, outcome)
	w.decide = func() messaging.DeliveryState { return outcome }
	r.wantOutcomes(r.publish(1), messaging.StateRejected)
	outcome = tryAgain
	r.wantOutcomes(r.publish(1), messaging.StateRejected)
	if got := r.messages[1].outcomeRaw; !bytes.Contains(got, []byte("sluice:job-failed")) || len(w.received) != 2*maxRounds {
		r.Errorf("outcome %q after %d attempts", got, len(w.received))
	}
}

func undeliverable(r *shareRun) {
	w := r.refuser(r.far, messaging.Modified(true, true, nil))
	r.wantOutcomes(r.publish(3), messaging.StateRejected)
	r.awaitEachOnce(3, w)
	r.wantLost(3, "undeliverable")
}

// The same messages are handed on far more often than any bound allows. Each worker is back at once, so
// that other routers may not notice its absence.
func rollingRestart(r *shareRun) {
	const n = 20
	sites := []site{r.far, r.near}
	workers := []*worker{r.holder(sites[0], n), r.holder(sites[1], n)}
	s := r.publish(n)
	for i := range 60 {
		r.sleep(propagation)
		w := workers[i%2]
		switch i / 20 {
		case 0:
			w.quit()
		case 1:
			w.close()
		case 2: // it releases whatever comes while it shuts down
			w.prefetch, w.decide = n, func() messaging.DeliveryState { return messaging.Released }
			w.become(working)
			r.sleep(propagation)
			w.quit()
		}
		workers[i%2] = r.holder(sites[i%2], n)
	}
	r.sleep(propagation)
	for _, w := range workers {
		w.prefetch = n
		w.become(working)
	}
	r.wantOutcomes(s, messaging.StateAccepted)
	r.awaitEachOnce(n, workers...)
	r.wantLost(0, "")
}

// A message that kills its workers is given up. Those that they had prefetched behind it are not.
func poisonMessage(r *shareRun) {
	const n, maxCrashes = 5, 10
	r.holder(r.near, 0) // keeps the subscription
	w := r.holder(r.far, n)
	s := r.publish(n)
	for range maxCrashes {
		r.awaitReceived(timeout, n, w)
		if w.received[0].number != 1 {
			r.Fatalf("%s begins with %v", w.name, w.received[0])
		}
		w.conn.abort()
		r.sleep(propagation)
		w = r.holder(r.far, n)
	}
	w.become(working)
	r.await(timeout, "all outcomes", func() bool { return !s.waiting() })
	for _, m := range r.messages {
		if (m.outcome == messaging.StateRejected) != (m.number == 1) || (m.outcome == messaging.StateAccepted) != (m.number > 1) {
			r.Errorf("%v is %v", m, m.outcome)
		}
	}
	r.awaitEachOnce(n-1, w)
	r.wantLost(1, "workers were lost")
}

func refusedAfterSenderLeft(r *shareRun) {
	first := r.holder(r.far, 10)
	s := r.publish(10)
	r.awaitReceived(timeout, 10, first)
	s.close()
	second := r.worker(r.near, billing, 10, 0)
	r.sleep(propagation)
	first.quit()
	r.awaitEachOnce(10, second)
	r.wantLost(0, "")
}

// Messages whose sender has left before their turn are kept like any other.
func sentAfterSenderLeft(r *shareRun) {
	first := r.holder(r.far, 0)
	s := r.publish(10)
	r.sleep(propagation)
	s.close()
	r.sleep(propagation)
	first.grant(10, false)
	r.awaitReceived(timeout, 10, first)
	second := r.worker(r.far, billing, 10, 0)
	r.sleep(propagation)
	first.conn.abort()
	r.awaitEachOnce(10, second)
	r.wantLost(0, "")
}

// A worker cannot speak as a router.
func forgedOutcome(r *shareRun) {
	r.monitor.leave()
	own := encoding.Map{{Key: refusalKey, Value: refusalText}}
	keys := []amqp.Symbol{"lost", "released", "returned", "workers", "crashes", "deliveries", "unmatched", "edge-only"}
	outcome := messaging.Modified(true, true, mustEncode(own))
	r.refuser(r.far, outcome).decide = func() messaging.DeliveryState { return outcome }
	for i, key := range keys {
		forged := encoding.Map{{Key: "x-opt-sluice." + key, Value: messaging.AppendDeliveryState(nil, messaging.Released)}}
		outcome = messaging.Modified(true, true, mustEncode(append(forged, own...)))
		r.wantOutcomes(r.publish(1), messaging.StateRejected)
		if got := r.messages[i].outcomeRaw; !bytes.Contains(got, []byte("undeliverable at a worker")) {
			r.Errorf("with %s the outcome is %q", key, got)
		}
	}
	r.wantLost(len(keys), "undeliverable")
}

// What a subscription loses by ending is still known when it begins again.
func shareEnds(r *shareRun) {
	w := r.holder(r.far, 4)
	s := r.publish(10)
	r.awaitReceived(timeout, 4, w)
	r.sleep(propagation)
	w.quit()
	r.wantOutcomes(s, messaging.StateAccepted)
	r.sleep(keepTime + timeout)
	r.holder(r.far, 0)
	r.sleep(propagation)
	r.wantLost(10, "keepSubscriptionSeconds")
}

func shareExpiry(r *shareRun) {
	r.holder(r.far, 0)
	s := r.publish(0)
	s.sendWith(5, &messaging.Message{Header: &messaging.Header{HasTTL: true, TTL: 1000}})
	r.wantOutcomes(s, messaging.StateAccepted)
	r.wantLost(5, "expired")
}

func shareSkipped(r *shareRun) {
	r.holder(r.far, 0)
	r.wantOutcomes(r.publish(5), messaging.StateAccepted)
	r.wantLost(5, "")
}

func workerDiesInStream(r *shareRun) {
	w := r.holder(r.far, 1)
	r.holder(r.far, 0)
	s := r.publish(0)
	s.size, s.stallAt = 4<<20, 3<<20
	s.send(1)
	r.await(timeout, "the stream to begin", func() bool { return w.incoming != nil })
	w.conn.abort()
	r.sleep(propagation)
	s.stallAt = 0
	s.conn.wake.Broadcast()
	r.wantOutcomes(s, messaging.StateRejected)
	r.awaitEachOnce(1, r.monitor)
	r.wantLost(1, "")
}

func workerReleasesStream(r *shareRun) {
	r.refuser(r.far, messaging.Released)
	r.size = size{bytes: 2 << 20}
	r.wantOutcomes(r.publish(1), messaging.StateRejected)
	r.monitor.leave()
	r.wantOutcomes(r.publish(1), messaging.StateRejected)
	r.wantLost(2, "")
}

func refusedBehindStream(r *shareRun) {
	failsBehindStream(r, func(w *worker) {
		for _, d := range w.pending {
			w.answer(d, tryAgain)
		}
	})
}

// Messages of several frames are kept, although they have followed a stream on its link between routers.
func failsBehindStream(r *shareRun, fail func(*worker)) {
	sizes := []int{40_000, 100_000, 128<<10 - 200}
	first := r.holder(r.far, 1+len(sizes))
	s := r.publish(0)
	for i, size := range append([]int{2 << 20}, sizes...) {
		s.size = size
		s.send(1)
		r.awaitReceived(timeout, i+1, first)
	}
	first.finishJob()
	second := r.worker(r.far, billing, 10, 0)
	r.sleep(propagation)
	fail(first)
	r.wantOutcomes(s, messaging.StateAccepted)
	r.awaitEachOnce(len(sizes), second)
	r.wantLost(0, "")
}

// A worker may hold more than the high mark of the address.
func acknowledgesInBatches(r *shareRun) {
	const n = 200
	r.size = size{bytes: 100_000}
	first := r.holder(r.far, 1000)
	s := r.publish(n)
	r.awaitReceived(timeout, n, first)
	second := r.worker(r.near, billing, 1000, 0)
	r.sleep(propagation)
	first.conn.abort()
	r.wantOutcomes(s, messaging.StateAccepted)
	r.awaitEachOnce(n, second)
	r.wantLost(0, "")
}

// Nothing is sent that cannot be kept, to a shared subscription as to an address that redelivers.
func TestRedeliveryQuota(t *testing.T) {
	for source, target := range map[string]string{billing: event, jobs: jobs} {
		for _, p := range []path{paths[0], paths[3]} {
			p.configure = func(o *bubble.Options) { o.MemoryLimit, o.Addresses[0].Redeliver = 256<<20, true }
			t.Run(target+"/"+p.name, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 100_000}}, func(r *run) { keepsWithinQuota(&shareRun{run: r}, source, target) })
			})
		}
	}
}

// quotaProblems waits for some. The quota follows the real heap, and a receiver is below it from a garbage
// collection that raises it until the next sweep.
func (r *shareRun) quotaProblems() []string {
	for range 10 {
		if texts := r.problems(measure.RedeliveryQuota); len(texts) > 0 {
			return texts
		}
		r.sleep(sweepInterval)
	}
	return nil
}

func keepsWithinQuota(r *shareRun, source, target string) {
	n := 170 * min(len(r.routers), 2) // the routers of one process add up their limits
	r.sources = map[string]string{billing: source}
	first := r.holder(r.far, 1000)
	r.sleep(propagation)
	senders := []*sender{r.readySender(r.near, target), r.readySender(r.near, target), r.readySender(r.near, target)}
	for _, s := range senders {
		s.send(n / 2)
	}
	n = n / 2 * len(senders)
	r.sleep(3 * time.Second)
	texts := r.quotaProblems()
	held := len(first.received)
	if held < 50 || held >= n || !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, source) }) {
		r.Fatalf("the worker has %d of %d messages, and the problems are %q", held, n, texts)
	}
	for range 30 {
		first.finishJob()
	}
	r.awaitReceived(sweepInterval/4, held+1, first)
	second := r.worker(r.far, source, 1000, 0)
	r.sleep(propagation)
	first.conn.abort()
	for _, s := range senders {
		r.wantOutcomes(s, messaging.StateAccepted)
	}
	r.awaitEachOnce(n-30, second)
	if texts := r.problems(measure.RedeliveryQuota); len(texts) > 0 {
		r.Errorf("all is settled: %q", texts)
	}
}

// A message is given up in the end even if each of its workers closes in order.
func TestDeliveriesAreBounded(t *testing.T) {
	slow.Matrix(t, 5)
	const maxDeliveries = 1000
	for _, p := range []path{paths[0], paths[1], paths[3]} {
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small}, func(run *run) {
				r := &shareRun{run: run}
				r.holder(r.near, 0) // keeps the subscription
				r.holder(r.far, 0)
				s := r.publish(1)
				for range maxDeliveries {
					w := r.holder(r.far, 1)
					r.awaitReceived(timeout, 1, w)
					w.close()
				}
				r.wantOutcomes(s, messaging.StateRejected)
				r.wantLost(1, "used up its attempts")
			})
		})
	}
}

// Each worker has a quota of its own, wherever it is. Those that hold much, or have reached theirs with credit
// to spare, leave the rest to a free one.
func TestRedeliveryQuotaIsPerWorker(t *testing.T) {
	slow.Matrix(t, 5)
	const senders, each = 5, 150
	t.Cleanup(func() { // the memory limits of later tests count what is live, and a pool takes two cycles
		runtime.GC()
		runtime.GC()
	})
	for name, credits := range map[string][]int{"Together": {340, 340}, "Alone": {1000}} {
		for _, p := range []path{paths[0], paths[1], paths[3]} { // an uplink's credit is less than that
			t.Run(name+"/"+p.name, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 100_000}}, func(run *run) {
					r := &shareRun{run: run}
					var holders []*worker
					for _, credit := range credits {
						holders = append(holders, r.holder(r.far, credit))
					}
					for range senders {
						r.publish(each)
					}
					r.sleep(5 * time.Second)
					rest := senders * each
					for _, w := range holders {
						rest -= len(w.received)
					}
					if rest < 50 {
						r.Fatalf("the holders have left only %d messages", rest)
					}
					at := r.far
					if len(holders) == 1 {
						at = r.near
					}
					r.awaitEachOnce(rest, r.worker(at, billing, 10, 0))
				})
			})
		}
	}
}

// A worker that settles only after its drain would wait for ever if the drain waited for its quota.
func TestDrainEndsAtRedeliveryQuota(t *testing.T) {
	const senders, each = 3, 70
	p := paths[0]
	p.configure = func(o *bubble.Options) { o.MemoryLimit = 256 << 20 }
	executeWithoutLedger(t, cell{path: p, size: size{bytes: 100_000}}, func(run *run) {
		r := &shareRun{run: run}
		w := r.holder(r.far, 0)
		for range senders {
			r.publish(each)
		}
		w.grant(1000, false)
		r.sleep(3 * time.Second)
		if len(r.quotaProblems()) == 0 {
			r.Fatalf("the worker has %d messages, and is not at its quota", len(w.received))
		}
		w.poll(w.credit())
		w.prefetch = 100
		w.become(working)
		r.awaitEachOnce(senders*each, w)
	})
}

// What the workers of a crashed router have held goes to another one, however far away that router was.
func TestRedeliveryAfterRouterCrash(t *testing.T) {
	const n = 10
	for source, target := range map[string]string{billing: event, jobs: jobs} {
		for hops := 1; hops <= 3; hops++ {
			p := path{routers: []string{"A", "B", "C", "D"}[:hops+1], configure: func(o *bubble.Options) { o.Addresses[0].Redeliver = true }}
			t.Run(fmt.Sprint(target, "/", hops), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: small, rtt: 30 * time.Millisecond}, func(run *run) {
					r := &shareRun{run: run}
					r.sources = map[string]string{billing: source}
					first := r.holder(r.far, n)
					r.sleep(propagation)
					s := r.readySender(r.near, target)
					s.send(n)
					r.awaitReceived(timeout, n, first)
					second := r.worker(r.near, source, n, 0)
					r.sleep(propagation)
					r.unlocked(r.far.router.Crash)
					r.wantOutcomes(s, messaging.StateAccepted)
					r.awaitEachOnce(n, second)
				})
			})
		}
	}
}

// Without redelivery an anonymous requester hears of such a crash, and gets none of the routers' annotations.
func TestRouterCrashWithoutRedelivery(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[1], size: small}, func(run *run) {
		r := &shareRun{run: run}
		r.sources = map[string]string{billing: jobs}
		first := r.holder(r.far, 10)
		r.sleep(propagation)
		s := r.readySender(r.near, "")
		s.sendWith(10, raw.Request(jobs))
		r.awaitReceived(timeout, 10, first)
		r.worker(r.near, jobs, 10, 0)
		r.sleep(propagation)
		r.unlocked(r.far.router.Crash)
		r.wantOutcomes(s, messaging.StateModified)
	})
}

// Receivers with a subscription of their own count what they miss, too.
func TestSubscriberCountsItsLosses(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[0], size: small}, func(run *run) {
		r := &shareRun{run, run.worker(run.near, event, 1000, 0)}
		r.worker(r.far, events+"/#", 0, 0)
		r.worker(r.far, events+"/*/open", 10, 0).decide = func() messaging.DeliveryState { return messaging.Released }
		s := r.publish(0)
		s.sendWith(3, &messaging.Message{Header: &messaging.Header{HasTTL: true, TTL: 1000}})
		r.wantOutcomes(s, messaging.StateAccepted)
		lost := map[string]uint64{}
		for _, row := range r.routers[0].Inside().Subscriptions() {
			lost[row.Address] = row.Lost
		}
		texts := r.problems(measure.SubscriptionLoss)
		reported := func(loss, cause string) bool {
			return slices.ContainsFunc(texts, func(s string) bool { return strings.Contains(s, loss) && strings.Contains(s, cause) })
		}
		if len(lost) != 3 || lost[event] != 0 || lost[events+"/#"] != 3 || lost[events+"/*/open"] != 3 ||
			len(texts) != 2 || !reported(`"events/#" has lost 3 messages`, "expired") || !reported(`"events/*/open" has lost 3 messages`, "its subscriber") {
			r.Errorf("lost %v, problems %q", lost, texts)
		}
	})
}

// Another subscriber's accepted hides the refusal from the sender, so it has to be counted.
func TestShare_LossIsCountedIfWorkerSettlesSecond(t *testing.T) {
	executeWithoutLedger(t, cell{path: path{routers: []string{"A", "B"}}, size: small}, func(r *run) {
		r.worker(r.near, event, 10, 0)
		w := r.worker(site{router: r.far.router, settlesSecond: true}, "$share/a/"+event, 10, 0)
		w.decide = func() messaging.DeliveryState { return messaging.Modified(true, true, nil) }
		r.sleep(propagation)
		r.readySender(r.near, event).send(3)
		r.sleep(propagation)
		if n := r.near.router.Inside().Shared.Table.Topics.TotalLost(); n != 3 {
			r.Errorf("%d of 3 messages are counted as lost: %s", n, r.status())
		}
	})
}
