package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

const parcels = "parcels" // messageGroups

func withGroups(o *bubble.Options) {
	queue, target := config.DefaultAddress(), config.DefaultAddress()
	queue.Prefix, queue.MessageGroups, queue.Retry, queue.DeadLetterAddress = parcels, true, time.Minute, dead
	target.Prefix, target.WorkQueue = dead, true
	o.Addresses = append(o.Addresses, queue, target)
}

// sendGroup sends one job for each group-id, and returns the jobs.
func (r *run) sendGroup(s *sender, groups ...string) []*message {
	first := len(r.messages)
	for _, group := range groups {
		s.enqueue(1, traits{target: parcels, group: group}.template(100, s.anonymous()))
	}
	r.sleep(propagation)
	return r.messages[first:]
}

// holder attaches a worker that settles only when finish is called.
func (r *run) holder(at site) *worker {
	w := r.worker(at, parcels, 100, 24*time.Hour)
	r.sleep(propagation)
	return w
}

// finish settles a job that the worker holds.
func (r *run) finish(w *worker, job *message, outcome messaging.DeliveryState) {
	r.Helper()
	i := slices.IndexFunc(w.pending, func(d delivery) bool { return d.message == job })
	if i < 0 {
		r.Fatalf("%s does not hold %v", w.name, job)
	}
	w.answer(w.pending[i], outcome)
	w.pending = slices.Delete(w.pending, i, i+1)
	r.sleep(propagation)
}

// wantOut checks which jobs the open workers hold.
func (r *run) wantOut(want ...*message) {
	r.Helper()
	var out []*message
	for _, w := range r.workers {
		for _, d := range w.pending {
			if w.open() {
				out = append(out, d.message)
			}
		}
	}
	byNumber := func(a, b *message) int { return a.number - b.number }
	slices.SortFunc(out, byNumber)
	if !slices.Equal(out, slices.SortedFunc(slices.Values(want), byNumber)) {
		r.Fatalf("the workers hold %v, want %v", out, want)
	}
}

func TestGroups(t *testing.T) {
	slow.Matrix(t, 3)
	scenarios := []struct {
		name string
		run  func(*run, *sender)
	}{
		{"OneAtATime", oneJobOfAGroupIsOut},
		{"Retry", failingJobHoldsUpItsGroup},
		{"Crash", groupOutlastsItsWorker},
		{"ExpiryAndPriority", lineIgnoresPriorityAndHonoursTTL},
		{"Poll", pollFindsTheNextJob},
		{"Stuck", stuckGroupIsNamed},
		{"LongProperties", hiddenGroupIsRejected},
	}
	for _, scenario := range scenarios {
		for _, p := range append(slices.Clone(placements), paths[4]) {
			p.configure = withGroups
			for _, target := range []string{parcels, ""} {
				for _, presettled := range []bool{false, true} {
					t.Run(fmt.Sprintf("%s/%s/to=%s/settled=%t", scenario.name, p.name, target, presettled), func(t *testing.T) {
						executeWithoutLedger(t, cell{path: p, size: small, presettled: presettled}, func(r *run) {
							r.reportStuckAfter(30 * time.Second)
							scenario.run(r, r.sender(r.near, target))
						})
					})
				}
			}
		}
	}
}

func oneJobOfAGroupIsOut(r *run, s *sender) {
	w := r.holder(r.far)
	job := r.sendGroup(s, "a", "a", "b", "", "a", "")
	r.wantOut(job[0], job[2], job[3], job[5])
	r.finish(w, job[0], messaging.Accepted)
	r.wantOut(job[1], job[2], job[3], job[5])
	r.finish(w, job[1], badInput) // the dead letter has no reader
	r.wantOut(job[4], job[2], job[3], job[5])
}

func failingJobHoldsUpItsGroup(r *run, s *sender) {
	w := r.worker(r.far, parcels, 100, 0)
	w.decide = func() messaging.DeliveryState {
		if w.pending[0].number == 1 {
			return deliveryFailed
		}
		return messaging.Accepted
	}
	r.sleep(propagation)
	job := r.sendGroup(s, "a", "a", "b", "b")
	r.sleep(55 * time.Second)
	if len(job[0].receivers) < 5 || len(job[1].receivers) > 0 || isUnfinished(job[3]) {
		r.Fatalf("during the retries, the worker got %v", w.received)
	}
	r.wantProblem(`group "a"`, "has failed")
	r.await(timeout, "the job behind the dead letter", func() bool { return !isUnfinished(job[1]) })
}

func groupOutlastsItsWorker(r *run, s *sender) {
	first := r.holder(r.far)
	job := r.sendGroup(s, "a", "a", "a")
	first.conn.abort()
	r.sleep(5 * time.Second)
	second := r.holder(r.near)
	for _, next := range job {
		r.sleep(2 * time.Second)
		r.wantOut(next)
		r.finish(second, next, messaging.Accepted)
	}
}

func lineIgnoresPriorityAndHonoursTTL(r *run, s *sender) {
	w := r.holder(r.far)
	for _, t := range []traits{{}, {ttl: time.Second}, {priority: 1}, {priority: 9}} {
		t.target, t.group = parcels, "a"
		s.enqueue(1, t.template(100, s.anonymous()))
	}
	reader := r.worker(r.near, dead, 10, 0)
	r.awaitReceived(timeout, 1, reader)
	for _, i := range []int{0, 2, 3} {
		r.wantOut(r.messages[i])
		r.finish(w, r.messages[i], messaging.Accepted)
	}
}

func pollFindsTheNextJob(r *run, s *sender) {
	w := r.worker(r.far, parcels, 0, 0)
	r.sleep(propagation)
	r.sendGroup(s, "a", "a", "a")
	polls := 0
	w.decide = func() messaging.DeliveryState { return messaging.Accepted }
	w.onChange = func() { // sends the outcome and the next drain together
		if w.step(); w.credit() == 0 && polls < 3 {
			polls++
			w.grant(1, true)
		}
	}
	w.onChange()
	r.sleep(5 * time.Second)
	if len(w.received) != 3 {
		r.Errorf("3 polls brought %d jobs", len(w.received))
	}
}

func hiddenGroupIsRejected(r *run, s *sender) {
	w := r.holder(r.far)
	job := r.sendGroup(s, strings.Repeat("a", 60_000), strings.Repeat("a", 60_000), strings.Repeat("b", 70_000))
	r.wantOut(job[0])
	r.finish(w, job[0], messaging.Accepted)
	r.wantOut(job[1])
	if !r.presettled && job[2].outcome != messaging.StateRejected {
		r.Errorf("the sender of a job with an unreadable group heard %v", job[2].outcome)
	}
}

func (r *run) reportStuckAfter(d time.Duration) {
	for _, router := range r.routers {
		router.Inside().StuckAfter(d)
	}
}

// wantProblem checks that some router reports a stuck group with all of these words.
func (r *run) wantProblem(words ...string) {
	r.Helper()
	var texts []string
	for _, p := range r.stuckGroups() {
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(p.Text, word) }) {
			return
		}
		texts = append(texts, p.Text)
	}
	r.Errorf("no stuck group with %q among %q", words, texts)
}

func (r *run) stuckGroups() (list []measure.Problem) {
	r.unlocked(func() {
		for _, router := range r.routers {
			list = append(list, router.Inside().Problems()...)
		}
	})
	return slices.DeleteFunc(list, func(p measure.Problem) bool { return p.Kind != measure.StuckGroup })
}

func stuckGroupIsNamed(r *run, s *sender) {
	w := r.holder(r.far)
	job := r.sendGroup(s, slices.Repeat([]string{"parcel \x1b7"}, 150)...)
	r.sleep(40 * time.Second)
	r.wantProblem(`group "parcel \x1b7"`, "is 40s old", "is at "+w.conn.name)
	r.wantProblem(`group "parcel \x1b7"`, "149 later jobs")
	r.finish(w, job[0], messaging.Accepted)
	r.sleep(2 * time.Second)
	if list := r.stuckGroups(); len(list) > 0 {
		r.Errorf("the group has moved on, but: %s", list[0].Text)
	}
}

func TestGroups_LongJobsAreNoProblem(t *testing.T) {
	p := placements[1]
	p.configure = withGroups
	executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
		r.reportStuckAfter(30 * time.Second)
		r.worker(r.far, parcels, 1, time.Minute)
		r.sendGroup(r.readySender(r.near, parcels), "a", "a", "a", "a")
		r.sleep(time.Minute + 50*time.Second)
		if list := r.stuckGroups(); len(list) > 0 {
			r.Error(list[0].Text)
		}
	})
}

// The producers of one group are at different routers, and so are the workers. The dispatcher changes twice.
func TestGroups_ProducersAtSeveralRouters(t *testing.T) {
	p := path{routers: []string{"E1", "A", "B", "C"}, configure: withGroups}
	executeWithoutLedger(t, cell{path: p, size: small, rtt: shortRTT}, func(r *run) {
		var workers []*worker
		for _, router := range r.routers[1:] {
			workers = append(workers, r.holder(site{router: router}))
		}
		var todo []*message
		for _, router := range r.routers {
			todo = append(todo, r.sendGroup(r.readySender(site{router: router}, parcels), "a", "a")...)
		}
		for i := range todo {
			holders := slices.DeleteFunc(slices.Clone(workers), func(w *worker) bool { return len(w.pending) == 0 })
			if len(holders) != 1 || len(holders[0].pending) != 1 {
				r.Fatalf("after %d jobs: %s", i, r.status())
			}
			r.finish(holders[0], holders[0].pending[0].message, messaging.Accepted)
			if i == 2 || i == 4 {
				workers[0].close()
				workers = workers[1:]
				r.sleep(3 * time.Second)
			}
		}
		if slices.ContainsFunc(todo, isUnfinished) {
			r.Errorf("jobs are left: %s", r.status())
		}
	})
}

func TestGroups_NewWorkerGetsItsShare(t *testing.T) {
	p := path{routers: []string{"E1", "A", "B", "E2"}, configure: withGroups}
	executeWithoutLedger(t, cell{path: p, size: small, rtt: shortRTT}, func(r *run) {
		r.worker(site{router: r.routers[1]}, parcels, 100, tick)
		s := r.readySender(r.near, parcels)
		for i := range 3000 {
			s.enqueue(1, traits{group: fmt.Sprint(i % 50)}.template(100, false))
		}
		r.sleep(5 * time.Second)
		for _, router := range []*bubble.Router{r.routers[2], r.routers[3], r.routers[0]} {
			w := r.worker(site{router: router}, parcels, 100, tick)
			r.sleep(3 * time.Second)
			if len(w.received) < 100 { // of the 150 that it could do
				r.Errorf("the worker at %s got %d jobs", router.ID, len(w.received))
			}
		}
	})
}

func TestGroups_ReloadCoversWaitingJobs(t *testing.T) {
	executeWithoutLedger(t, cell{path: placements[0], size: small}, func(r *run) {
		reload := func(a config.Address) {
			a.Prefix = parcels
			r.unlocked(func() { r.near.router.ReloadWith(a) })
			r.sleep(propagation)
		}
		reload(config.Address{WorkQueue: true})
		w := r.worker(r.far, parcels, 0, 24*time.Hour)
		s := r.readySender(r.near, parcels)
		job := r.sendGroup(s, "a", "a", "b", "a")
		reload(config.Address{MessageGroups: true})
		w.grant(100, false)
		r.sleep(propagation)
		r.wantOut(job[0], job[2])
		reload(config.Address{WorkQueue: true})
		later := r.sendGroup(s, "a")
		r.finish(w, job[0], messaging.Accepted)
		r.wantOut(job[1], job[2], later[0])
		r.finish(w, job[1], messaging.Accepted)
		r.wantOut(job[3], job[2], later[0])
	})
}

// A broker's messages keep their order, and stay in the router while the workers are replaced.
func TestGroups_FromBroker(t *testing.T) {
	for _, p := range append(slices.Clone(placements), paths[4]) {
		p.configure = func(o *bubble.Options) {
			withGroups(o)
			o.AutoLinks = []config.AutoLink{{Address: parcels, ContainerID: brokerID, In: true}}
		}
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
				from := &sender{link: new(link)}
				for i, group := range []string{"a", "a", "a", "b"} {
					r.messages = append(r.messages, &message{number: i + 1, template: traits{group: group}.template(100, false), sender: from})
				}
				job := r.messages
				b := r.startBroker(r.near)
				b.queue = slices.Clone(job)
				first := r.worker(r.far, parcels, 2, 24*time.Hour)
				r.sleep(2 * time.Second)
				r.wantOut(job[0], job[3])
				first.conn.abort()
				r.sleep(5 * time.Second)
				w := r.holder(r.near)
				r.sleep(2 * time.Second)
				r.finish(w, job[3], messaging.Accepted)
				r.finish(w, job[0], deliveryFailed)
				r.sleep(2 * time.Second)
				for _, next := range job[:3] {
					r.wantOut(next)
					r.finish(w, next, messaging.Accepted)
				}
				if r.requeued > 0 || b.outcomes[messaging.StateAccepted] != len(job) {
					r.Errorf("the broker has heard %v", b.outcomes)
				}
			})
		})
	}
}

// Jobs of 1 MiB go through the dispatcher to many slow workers, while a hung group has a job of each router in line there.
func TestGroups_LargeJobsRunSideBySide(t *testing.T) {
	p := path{routers: []string{"A", "B", "C"}, configure: withGroups}
	executeWithoutLedger(t, cell{path: p, size: small, rtt: shortRTT}, func(r *run) {
		const workers = 8
		hung := r.worker(r.far, parcels, 1, 24*time.Hour)
		r.sleep(propagation)
		send := func(at site, group string) {
			r.readySender(at, parcels).enqueue(1, traits{group: group}.template(1<<20, false))
			r.sleep(propagation)
		}
		for _, router := range slices.Backward(r.routers) {
			send(site{router: router}, "hung")
		}
		for i := range workers {
			r.worker(site{router: r.routers[i%3]}, parcels, 1, 24*time.Hour)
			send(r.near, fmt.Sprint(i))
		}
		r.sleep(5 * time.Second)
		r.wantOut(append(slices.Clone(r.messages[3:]), hung.received[0])...)
	})
}

// Each side of a cut goes on with its own producers, and the jobs that wait for the other side keep their order.
func TestGroups_Partition(t *testing.T) {
	p := placements[1]
	p.configure = withGroups
	executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
		far := r.holder(r.far)
		job := r.sendGroup(r.readySender(r.near, parcels), "a", "a", "a")
		r.finish(far, job[0], messaging.Accepted)
		r.unlocked(r.line[0].Cut)
		near := r.holder(r.near)
		r.sleep(5 * time.Second)
		r.wantOut(job[1], job[1])
		r.finish(far, job[1], messaging.Accepted)
		r.finish(near, job[1], messaging.Accepted)
		r.wantOut(job[2])
	})
}

func TestGroups_TimedOutJobGoesFirst(t *testing.T) {
	for _, p := range placements {
		p.configure = func(o *bubble.Options) {
			withGroups(o)
			o.Addresses[len(o.Addresses)-2].UnsettledTimeout = jobTimeout
		}
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
				r.worker(r.far, parcels, 1, 24*time.Hour)
				job := r.sendGroup(r.readySender(r.near, parcels), "a", "a", "a")
				other := r.worker(r.near, parcels, 10, 0)
				r.awaitReceived(timeout, len(job), other)
				if !slices.Equal(other.received, job) {
					r.Errorf("the second worker got %v", other.received)
				}
			})
		})
	}
}

// A router without the setting is reported, and the producer's own router still keeps the order.
func TestGroups_Drift(t *testing.T) {
	executeWithoutLedger(t, cell{path: placements[1], size: small}, func(r *run) {
		r.unlocked(func() {
			r.near.router.ReloadWith(config.Address{Prefix: parcels, MessageGroups: true})
			r.far.router.ReloadWith(config.Address{Prefix: parcels, WorkQueue: true})
		})
		r.holder(r.far)
		job := r.sendGroup(r.readySender(r.near, parcels), "a", "a")
		r.sleep(10 * time.Second)
		r.wantOut(job[0])
		var problems []measure.Problem
		r.unlocked(func() { problems = r.near.router.Inside().Problems() })
		if len(problems) != 1 || problems[0].Kind != measure.AddressDrift || !strings.Contains(problems[0].Text, "messageGroups") {
			r.Errorf("the problems are %+v", problems)
		}
	})
}

// The dispatcher takes only a few jobs more than the workers have credit for, so the watermarks stop a producer at another router.
func TestGroups_BacklogStaysWithItsProducer(t *testing.T) {
	for _, line := range []string{"A-B", "E1-A-B-E2"} {
		p := path{routers: strings.Split(line, "-"), configure: withGroups}
		t.Run(line, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small, presettled: true, rtt: shortRTT}, func(r *run) {
				w := r.worker(r.far, parcels, 1, 24*time.Hour)
				s := r.readySender(r.near, parcels)
				for i := range 2000 {
					s.enqueue(1, traits{group: fmt.Sprint(i)}.template(100, false))
				}
				r.sleep(10 * time.Second)
				dispatcher := r.routers[0].Mesh().Router("B")
				if waiting := dispatcher.Address(parcels).Measure().Waiting; waiting > 32 || s.sent > 1000 {
					r.Errorf("%d jobs were sent, and %d wait at the dispatcher", s.sent, waiting)
				}
				w.conn.abort()
				r.awaitReceived(timeout, 2000, r.worker(r.far, parcels, 100, 0))
			})
		})
	}
}

// Producers at the dispatcher and at another router share slow workers.
func TestGroups_RoutersTakeTurns(t *testing.T) {
	p := placements[1]
	p.configure = withGroups
	executeWithoutLedger(t, cell{path: p, size: small, rtt: shortRTT}, func(r *run) {
		w := r.worker(r.far, parcels, 1, tick)
		senders := []*sender{r.readySender(r.far, parcels), r.readySender(r.near, parcels)}
		for i := range 2000 {
			senders[i%2].enqueue(1, traits{group: fmt.Sprint(i)}.template(100, false))
		}
		r.awaitReceived(timeout, 400, w)
		if n := senders[1].share(w.received); n < 160 || n > 240 {
			r.Errorf("%d of 400 jobs came from the other router", n)
		}
	})
}

// Over long lines, with the workers behind the dispatcher, many groups make many jobs per round trip.
func TestGroups_LongLines(t *testing.T) {
	p := path{routers: []string{"A", "B", "C"}, configure: withGroups}
	executeWithoutLedger(t, cell{path: p, size: small, rtt: 100 * time.Millisecond}, func(r *run) {
		r.worker(site{router: r.routers[1]}, parcels, 0, 0)
		r.sleep(time.Second)
		w := r.worker(r.far, parcels, 1000, 0)
		s := r.readySender(r.near, parcels)
		for i := range 20_000 {
			s.enqueue(1, traits{group: fmt.Sprint(i % 200)}.template(100, false))
		}
		r.sleep(3 * time.Second)
		before := len(w.received)
		r.sleep(2 * time.Second)
		if n := len(w.received) - before; n < 2500 { // of the 4,000 that the round trips allow
			r.Errorf("%d jobs in 2 s", n)
		}
	})
}

// The dispatcher's own workers could prefetch the whole burst before the other router has granted credit.
func TestGroups_BurstIsShared(t *testing.T) {
	p := placements[1]
	p.configure = withGroups
	executeWithoutLedger(t, cell{path: p, size: small, rtt: shortRTT}, func(r *run) {
		var workers []*worker
		for _, at := range []site{r.near, r.far, r.near, r.far} {
			workers = append(workers, r.worker(at, parcels, 1000, tick))
			r.sleep(time.Second)
		}
		s := r.readySender(r.near, parcels)
		const burst = 240 // within the sender's first credit
		for i := range burst {
			s.enqueue(1, traits{group: fmt.Sprint(i)}.template(100, false))
		}
		r.awaitReceived(timeout, burst, workers...)
		if slices.ContainsFunc(workers, func(w *worker) bool { return len(w.received) < burst*15/100 }) {
			r.Error(r.status())
		}
	})
}

// The only worker at one router hangs, and the dispatcher's worker fails every job. Then a healthy worker joins the hung one.
func TestGroups_RouterWithHungWorkerIsTriedAgain(t *testing.T) {
	p := placements[1]
	p.configure = func(o *bubble.Options) {
		withGroups(o)
		o.Addresses[len(o.Addresses)-2].UnsettledTimeout = jobTimeout
	}
	executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
		r.worker(r.near, parcels, 10, 0).decide = func() messaging.DeliveryState { return deliveryFailed }
		r.sleep(propagation)
		r.holder(r.far)
		job := r.sendGroup(r.readySender(r.far, parcels), "a")
		r.sleep(jobTimeout + 3*time.Second)
		r.worker(r.far, parcels, 10, 0)
		r.await(45*time.Second, "the job", func() bool { return !isUnfinished(job[0]) })
	})
}

// Only a job's first router may reject it, because no other knows that it is a dead letter.
func TestGroups_DeadLetterWithAHiddenGroup(t *testing.T) {
	p := placements[1]
	p.configure = func(o *bubble.Options) {
		o.Addresses = append(o.Addresses,
			config.Address{Prefix: "q", WorkQueue: true, DeadLetterAddress: dead}, config.Address{Prefix: dead, WorkQueue: true, MessageGroups: true})
	}
	executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
		reader := r.worker(r.far, dead, 10, 0)
		r.rejecter(r.near, "q")
		r.sleep(propagation)
		r.sender(r.near, "q").enqueue(1, traits{group: strings.Repeat("b", 140_000)}.template(100, false))
		r.awaitReceived(timeout, 1, reader)
	})
}
