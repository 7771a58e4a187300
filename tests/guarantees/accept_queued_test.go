package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

func TestAcceptQueued(t *testing.T) {
	q := config.Address{AcceptWhen: "queued"}
	withLetters := config.Address{AcceptWhen: "queued", Retry: briefRetry, DeadLetterAddress: dead}
	runQueueScenarios(t, map[string]queueScenario{
		"NoWorker":    {jobsAreAcceptedWithoutAWorker, q},
		"Ordered":     {jobsAreAcceptedWithoutAWorker, config.Address{AcceptWhen: "queued", SingleActive: true}},
		"Watermarks":  {fullQueueSlowsItsSender, config.Address{AcceptWhen: "queued", WaitingHighCount: 1000, WaitingLowCount: 900}},
		"ByteMarks":   {lowByteMarkIsKept, config.Address{AcceptWhen: "queued", WaitingHighBytes: 4 << 20, WaitingLowBytes: 3600 << 10}},
		"Anonymous":   {deferredJobIsAcceptedAtTheLowMark, config.Address{AcceptWhen: "queued", WaitingHighCount: 10, WaitingLowCount: 9}},
		"DeferredJob": {deferredJobIsAcceptedAfterAFailure, config.Address{AcceptWhen: "queued", Retry: time.Hour, WaitingHighCount: 10, WaitingLowCount: 9}},
		"NoSection":   {acceptedJobsOutlastTheirSection, q},
		"OutOfMemory": {acceptedJobsOutlastTheirSender, config.Address{AcceptWhen: "queued", WaitingHighCount: 10, WaitingLowCount: 9}},
		"Durable":     {jobWaitsForItsWorker(100, traits{durable: true}), q},
		"Streamed":    {jobWaitsForItsWorker(1<<20, traits{}), q},
		"ShortMemory": {shortMemoryDelaysAcceptance, q},
		"Rejected":    {acceptedJobEndsVisibly(badInput, "was rejected"), q},
		"Failed":      {acceptedJobEndsVisibly(deliveryFailed, "used up its attempts"), config.Address{AcceptWhen: "queued", Retry: briefRetry}},
		"DeadLetter":  {jobsBecomeDeadLetters(deliveryFailed, 100, "q failed 5"), withLetters},
		"FailingJobs": {failingJobsLeaveTheirLinkFree, q},
		"Stopping":    {stoppingRouterAcceptsNoJob, q},
	})
}

// wantAccepted checks how many jobs of a batch have been accepted.
func (f *fixture) wantAccepted(b batch, want int) {
	f.Helper()
	accepted := slices.DeleteFunc(b.in(f.messages), func(m *message) bool { return m.outcome != messaging.StateAccepted })
	if !f.presettled && len(accepted) != want {
		f.Fatalf("%d of %d jobs are accepted, want %d: %s", len(accepted), b.count, want, f.status())
	}
}

// A job occupies the credit of its sender only until it is accepted, however often it comes back from a worker.
func failingJobsLeaveTheirLinkFree(f *fixture) {
	w := f.failingWorker(f.far, 10, deliveryFailed, everyJob)
	s := f.newSender()
	for range 6 {
		f.send(s, 100, 100, traits{})
		f.sleep(time.Second)
	}
	if sent := len(f.messages); sent != 600 {
		f.Errorf("the sender could send %d of 600 jobs", sent)
	}
	w.decide = nil
	f.sleep(30 * time.Second)
}

// The jobs exceed the capacity of their link.
func jobsAreAcceptedWithoutAWorker(f *fixture) {
	s := f.newSender()
	all := f.send(s, 500, 100, traits{})
	f.sleep(35 * time.Second)
	f.wantAccepted(all, all.count)
	if texts := f.problems(measure.NoReceivers); len(texts) != 1 || !strings.Contains(texts[0], "and 500 messages wait") {
		f.Errorf("the problems are %q, want one for the backlog, and no sender that waits", texts)
	}
	s.close()
	f.wantDone(all)
	f.wantBalance(f.source, 500, 0)
}

func fullQueueSlowsItsSender(f *fixture) {
	s := f.newSender()
	all := f.send(s, 3000, 8, traits{})
	f.sleep(3 * sweepInterval)
	sent := len(f.messages)
	if sent < 1000 || sent > 1200 {
		f.Fatalf("the queue has taken %d jobs, want its high watermark and at most one link's credit", sent)
	}
	if a := f.near.router.Address(f.source); a.Measure().Gate != links.GateFull || a.View().Gate != links.GateFull {
		f.Error("the metrics or stat do not show the queue as full")
	}
	w := f.worker(f.far, f.source, 0, 0)
	f.sleep(tick)
	w.grant(sent-900, false)
	f.sleep(3 * sweepInterval)
	if len(f.messages) == sent {
		f.Errorf("the sender has no credit at the low watermark: %s", f.status())
	}
	w.prefetch = 100
	w.step()
	f.awaitReceived(timeout, all.count, w)
	f.wantReceived(w, all)
}

// A full queue cannot withhold the credit of an anonymous sender.
func deferredJobIsAcceptedAtTheLowMark(f *fixture) {
	f.anonymous = true
	s := f.newSender()
	f.wantAccepted(f.send(s, 10, 100, traits{}), 10)
	last := f.send(s, 1, 100, traits{})
	f.wantAccepted(last, 0)
	w := f.worker(f.far, f.source, 0, 0)
	f.sleep(tick)
	w.grant(2, false)
	f.sleep(propagation)
	f.wantAccepted(last, 1)
}

// Its priority takes the job to a worker while the queue is still full.
func deferredJobIsAcceptedAfterAFailure(f *fixture) {
	f.anonymous = true
	s := f.newSender()
	f.send(s, 10, 100, traits{})
	last := f.send(s, 1, 100, traits{colour: "poison", priority: 9})
	w := f.failingWorker(f.far, 0, deliveryFailed, isPoison)
	w.jobTime, w.prefetch = 100*time.Millisecond, 20
	w.step()
	f.sleep(5 * time.Second)
	f.wantAccepted(last, 1)
}

func acceptedJobsOutlastTheirSection(f *fixture) {
	s := f.newSender()
	all := f.send(s, 5, 100, traits{})
	f.unlocked(func() { f.near.router.ReloadWith(config.Address{Prefix: f.source, Priority: 4}) })
	f.sleep(3 * sweepInterval)
	s.close()
	f.sleep(35 * time.Second)
	if texts := f.problems(measure.NoReceivers); len(texts) != 1 || !strings.Contains(texts[0], "5 messages wait") {
		f.Errorf("the problems are %q, want one for the backlog", texts)
	}
	f.wantDone(all)
}

// Other messages of an anonymous sender are dropped if it leaves a full address while memory has run out.
func acceptedJobsOutlastTheirSender(f *fixture) {
	f.anonymous = true
	s := f.newSender()
	all := f.send(s, 10, 100, traits{})
	f.near.router.Memory().SetLimit(1)
	s.conn.abort()
	f.sleep(tick)
	f.near.router.LeaveFree(1 << 30)
	f.wantDone(all)
}

func lowByteMarkIsKept(f *fixture) {
	f.send(f.newSender(), 1000, 10_000, traits{})
	f.sleep(sweepInterval)
	sent := len(f.messages)
	w := f.worker(f.far, f.source, 0, 0)
	f.sleep(tick)
	w.grant(sent-340, false)
	f.sleep(3 * sweepInterval)
	if sent == 1000 || len(f.messages) == sent {
		f.Errorf("%d jobs were sent to the full queue, and %d once it was below its low watermark", sent, len(f.messages))
	}
}

func jobWaitsForItsWorker(size int, t traits) func(*fixture) {
	return func(f *fixture) {
		job := f.send(f.newSender(), 1, size, t)
		f.sleep(35 * time.Second)
		f.wantAccepted(job, 0)
		explained := slices.ContainsFunc(f.problems(measure.NoReceivers), func(text string) bool { return strings.Contains(text, "durable jobs") })
		if explained != (t.durable && !f.presettled) {
			f.Errorf("the problems are %q", f.problems(measure.NoReceivers))
		}
		f.wantDone(job)
		f.wantAccepted(job, 1)
	}
}

func shortMemoryDelaysAcceptance(f *fixture) {
	s := f.newSender()
	f.near.router.LeaveFree(1 << 10)
	job := f.send(s, 1, 100, traits{})
	f.wantAccepted(job, 0)
	f.near.router.LeaveFree(1 << 30)
	f.wantDone(job)
	f.wantAccepted(job, 1)
}

func acceptedJobEndsVisibly(outcome messaging.DeliveryState, cause string) func(*fixture) {
	return func(f *fixture) {
		f.failingWorker(f.far, 10, outcome, everyJob)
		job := f.send(f.newSender(), 1, 100, traits{messageID: "order-17"})
		f.wantAccepted(job, 1)
		f.sleep(10 * time.Second)
		f.wantGivenUp(1, cause)
		f.wantGivenUp(1, `"order-17"`)
		f.wantBalance(f.source, 1, 1)
		if dropped := f.tally().dropped; dropped != 1 {
			f.Errorf("%d jobs are counted as dropped, want 1", dropped)
		}
	}
}

// A sender that uses its credit during the shutdown resends the job later.
func stoppingRouterAcceptsNoJob(f *fixture) {
	s := f.heedlessSender()
	f.anonymous = true
	anonymous := f.heedlessSender()
	f.unlocked(f.near.router.Stop)
	f.sleep(10 * time.Millisecond)
	named := f.send(s, 1, 100, traits{})
	others := f.send(anonymous, 1, 100, traits{target: f.source + "/new"})
	f.sleep(15 * time.Second)
	f.wantAccepted(named, 0)
	f.wantAccepted(others, 0)
}

func TestAcceptQueued_AtAnOfflineEdge(t *testing.T) {
	for _, target := range []string{queued, ""} {
		executeWithoutLedger(t, queueLine("E-A"), func(r *run) {
			r.unlocked(r.far.router.Crash)
			r.sleep(propagation)
			s := r.readySender(r.near, target)
			sendTo(s, 300, 100, queued)
			r.sleep(tick)
			s.close()
			if m := r.messages[len(r.messages)-1]; len(r.messages) != 300 || m.outcome != messaging.StateAccepted {
				r.Fatalf("the last of %d jobs is %v", len(r.messages), m.outcome)
			}
			r.unlocked(func() { r.far.router = r.far.router.Restart() })
			w := r.worker(r.far, queued, 100, 0)
			r.awaitReceived(maxBackoff+timeout, 300, w)
			r.checkOrder(w)
		})
	}
}

// queueLine is a line of routers with logs, and with the queues of withDeadLetters.
func queueLine(line string) cell {
	c := loggedLine(line)
	logs := c.path.configure
	c.path.configure = func(o *bubble.Options) {
		logs(o)
		withDeadLetters(o)
		for i := range o.Addresses {
			if a := &o.Addresses[i]; a.DeadLetterAddress != "" {
				a.Retry = 5 * time.Minute
			}
		}
	}
	return c
}

// wantLogged checks how many lines of a router's log contain all the texts.
func (r *run) wantLogged(router *bubble.Router, want int, texts ...string) {
	r.Helper()
	var lines []string
	for _, l := range router.Inside().Logs.Recent(100) {
		lines = append(lines, l.Text)
	}
	all := fmt.Sprintf("%q", lines)
	for _, text := range texts {
		lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, text) })
	}
	if len(lines) != want {
		r.Errorf("%d lines contain %q, want %d: %s", len(lines), texts, want, all)
	}
}

func TestAcceptQueued_LogsDurableJobsOnceForEachLink(t *testing.T) {
	f := fixture{addressKind: addressKind{target: queued}}
	f.execute(t, queueLine("A"), func(f *fixture) {
		for range 2 {
			f.send(f.newSender(), 3, 100, traits{durable: true})
		}
		f.wantLogged(f.near.router, 2, "its jobs are durable", queued)
	})
}

// The job hangs the only worker, so it gets no second attempt.
func TestRetries_NameAJobThatTimesOut(t *testing.T) {
	c := queueLine("A-B")
	queues := c.path.configure
	c.path.configure = func(o *bubble.Options) {
		queues(o)
		o.Addresses = append(o.Addresses, config.Address{Prefix: "q", WorkQueue: true, UnsettledTimeout: 2 * time.Second})
	}
	f := fixture{addressKind: addressKind{target: "q"}}
	f.execute(t, c, func(f *fixture) {
		f.far.router.Inside().StuckAfter(10 * time.Second)
		hung, s := f.worker(f.far, "q", 0, time.Hour), f.newSender()
		hung.grant(1, false)
		f.send(s, 2, 100, traits{messageID: "order-17"})
		f.sleep(time.Minute)
		f.wantLogged(f.near.router, 1, "timed out", "order-17")
		texts := f.problems(measure.StuckReceiver)
		if len(texts) != 1 || !strings.Contains(texts[0], `timed out there, and its message ID is "order-17"`) {
			f.Errorf("the problems are %q", texts)
		}
	})
}

func TestRetries_LogAJobThatKeepsFailing(t *testing.T) {
	f := fixture{addressKind: addressKind{target: retried}}
	f.execute(t, queueLine("A-B"), func(f *fixture) {
		f.worker(f.far, retried, 1, 0).decide = func() messaging.DeliveryState { return deliveryFailed }
		f.send(f.newSender(), 1, 100, traits{messageID: "order\n17"})
		f.sleep(2 * time.Minute)
		f.wantLogged(f.near.router, 1, "keeps failing", `17`)
		texts := f.problems(measure.FailingMessages)
		if len(texts) != 1 || !strings.Contains(texts[0], `its message ID is "order\n17"`) {
			f.Errorf("the problems are %q", texts)
		}
	})
}
