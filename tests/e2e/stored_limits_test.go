package e2e

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/spool"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// This file tests how the spool is shared, and what senders and operators notice when it has no room.

// newTenantDepot returns a router whose listener is multiTenant if hasTenants is true at its start.
func newTenantDepot(t *testing.T, hasTenants *bool) *depot {
	o := storedOptions(config.Address{Pattern: "*/q/#", WorkQueue: true, AcceptWhen: "stored", DeadLetterAddress: "failed"},
		config.Address{Pattern: "*/failed", WorkQueue: true, AcceptWhen: "stored"})
	o.Configure = func(c *config.Config) { c.Router.SpoolLimit, c.Listeners[0].MultiTenant = 4<<20, *hasTenants }
	return newDepot(t, o)
}

// However many queues a tenant fills, it gets no more than a single queue would.
func TestStored_TenantLeavesRoomForOthers(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newTenantDepot(t, new(true))
		for i := range 4 {
			d.send(jobs{to: fmt.Sprint("q/", i), tenant: "greedy", count: 400, size: 10_000})
		}
		if used := d.status().Bytes; used < 2<<20 || used > 3<<20 {
			t.Errorf("the tenant takes %d bytes of 4 MiB, want at most about 70 %%", used)
		}
		d.store(jobs{to: "q", tenant: "modest", count: 20, size: 10_000})
	})(t)
}

func TestStored_JobKeepsItsTenantAcrossARestart(t *testing.T) {
	bubbles(func(t *testing.T) {
		hasTenants := true
		d := newTenantDepot(t, &hasTenants)
		d.store(jobs{to: "q", tenant: "acme", count: 3, edit: func(_ int, m *messaging.Message) { m.Header.TTL, m.Header.HasTTL = 5000, true }})
		hasTenants = false // so that only the job itself knows its tenant
		d.powerCut()
		reader := logNumbers(d.client(), "acme/failed", busyWorker)
		wait(10)
		reader.want(t, "the tenant's reader", 0, 1, 2)
	})(t)
}

func TestStored_FullDiskGivesNoCreditAndHoldsUpNoOtherAddress(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions(storedQueue))
		d.disk.SetCapacity(1)
		live := logNumbers(d.client(), "other", busyWorker)
		anonymous := d.send(jobs{to: "q", count: 1000, anonymous: true})
		if anonymous.Credit() == 0 {
			t.Fatalf("the anonymous sender has no credit after %d jobs", anonymous.Result().Sent)
		}
		d.check(anonymous.Send(jobs{to: "other"}.encode(7), false))
		late := d.client().MustSender("q", rawclient.SenderOptions{Name: "late"})
		wait(2)
		live.want(t, "the other address's receiver", 7)
		d.wantAccepted(anonymous, 1)
		if late.Credit() > 0 {
			t.Errorf("a new sender has credit for %d jobs", late.Credit())
		}
		d.disk.SetCapacity(0)
		wait(2)
		d.wantAccepted(anonymous, 1001)
		if late.Credit() == 0 {
			t.Error("the new sender has no credit although there is room")
		}
	})(t)
}

// That is how the policy of another router refuses a job, which says nothing about the job.
func TestStored_RefusedJobStays(t *testing.T) {
	for _, condition := range []amqp.Condition{amqp.CondUnauthorizedAccess, amqp.CondResourceLimitExceeded} {
		t.Run(string(condition), bubbles(func(t *testing.T) {
			d := newDepot(t, storedOptions(storedQueue))
			d.store(jobs{to: "q", count: 1})
			if attempts := d.answerAll("q", messaging.Rejected(amqp.Errorf(condition, "not now")), 12); attempts != 3 {
				t.Errorf("the job was sent %d times in 12 s, want once in 5 s", attempts)
			}
			d.answerAll("q", messaging.Accepted, 6)
			if got := d.status().Counts; got != (spool.Counts{Stored: 1, Done: 1}) {
				t.Errorf("the spool has counted %+v", got)
			}
		}))
	}
}

func TestStored_NumberOfQueuesIsLimited(t *testing.T) {
	bubbles(func(t *testing.T) {
		const limit = 1000
		d := newDepot(t, storedOptions(storedQueue))
		out := d.send(jobs{count: limit + 1, anonymous: true, edit: func(n int, m *messaging.Message) { m.Properties.To = fmt.Sprint("q/", n) }})
		if got := out.Result(); got.Accepted != limit || got.Rejected != 1 {
			t.Errorf("%d jobs are accepted and %d rejected, want %d and 1", got.Accepted, got.Rejected, limit)
		}
	})(t)
}

// The backlogs of many queues without workers stay on the disk, and leave the memory to the senders and to the workers that come.
func TestStored_ManyQueuesInLittleMemory(t *testing.T) {
	bubbles(func(t *testing.T) {
		const queues, each = 204, 15
		o := storedOptions(storedQueue)
		o.MemoryLimit = 32 << 20
		d := newDepot(t, o)
		d.store(jobs{count: queues * each, size: 12_000, anonymous: true, edit: func(n int, m *messaging.Message) { m.Properties.To = fmt.Sprint("q/", n/each) }})
		if got := d.send(jobs{to: "q/one-more", count: 1}).Result(); got.Rejected != 1 {
			t.Errorf("the sender to one more queue has heard %+v", got)
		}
		d.Stop()
		d.Router = d.Restart()
		wait(5)
		if memory := d.Memory(); memory.Available() < memory.Limit()/16 {
			t.Errorf("the jobs without a worker take %d of %d bytes", memory.InUse(), memory.Limit())
		}
		hung := d.client()
		for q := range queues - 1 {
			hung.MustReceiver(fmt.Sprint("q/", q), holdingWorker)
		}
		wait(5)
		if memory := d.Memory(); memory.Available() < -memory.Limit()/5 { // all queues may read once more at the same moment
			t.Errorf("with workers that hang, the jobs take %d of %d bytes", memory.InUse(), memory.Limit())
		}
		last := logNumbers(d.client(), fmt.Sprint("q/", queues-1), busyWorker)
		wait(7) // the window that the queue has given back is sent again after a pause
		last.want(t, "the healthy worker", numbers((queues-1)*each, each)...)
	})(t)
}

func TestStored_QueueWithoutAWorkerGivesItsMemoryBack(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := storedOptions(storedQueue)
		o.MemoryLimit = 256 << 20
		d := newDepot(t, o)
		d.store(jobs{to: "q", count: 300, size: 10_000})
		before := d.Memory().InUse()
		d.Memory().SetLimit(before * 3 / 2)
		wait(2)
		if after := d.Memory().InUse(); before < 2<<20 || after > 1<<20 {
			t.Errorf("the jobs take %d bytes, and %d when memory is short", before, after)
		}
		worker := logNumbers(d.client(), "q", busyWorker)
		wait(8)
		worker.want(t, "the worker", numbers(0, 300)...)
	})(t)
}

// The file is old, but its jobs are finished at once.
func TestStored_BusyQueueHasNoOldJob(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions(storedQueue))
		logNumbers(d.client(), "q", busyWorker)
		out := d.client().MustSender("q", rawclient.SenderOptions{})
		for n := range 100 {
			d.check(out.Send(jobs{to: "q"}.encode(n), false))
			time.Sleep(20 * time.Millisecond)
			if q := d.status().Queues[0]; q.Jobs > 0 && clock.Now()-q.Oldest > int64(100*time.Millisecond) {
				t.Fatalf("after job %d, the oldest is %v old", n, time.Duration(clock.Now()-q.Oldest))
			}
		}
	})(t)
}

// scarceDepot returns a depot with twenty stored jobs, of whose 64 MiB others use so many bytes. Up to 48 MiB would be available.
func scarceDepot(t *testing.T, used int64) *depot {
	d := newDepot(t, storedOptions(storedQueue))
	d.Memory().SetLimit(64 << 20)
	others := d.Memory().NewHolder(buffers.Client, nil)
	others.Charge(used)
	t.Cleanup(func() {
		others.Charge(-used)
		others.Close()
	})
	d.store(jobs{to: "q", count: 20, size: 10_000})
	return d
}

func TestStored_HungWorkerDoesNotStopARationedQueue(t *testing.T) {
	for name, c := range map[string]struct {
		used    int64
		seconds int
	}{"scarce": {43 << 20, 2}, "short": {48 << 20, 60}} {
		t.Run(name, bubbles(func(t *testing.T) {
			d := scarceDepot(t, c.used)
			hung := logNumbers(d.client(), "q", rawclient.ReceiverOptions{Manual: true})
			hung.AddCredit(1)
			shortly()
			hung.want(t, "the first worker, which does not wait,", 0)
			worker := logNumbers(d.client(), "q", busyWorker)
			time.Sleep(time.Duration(c.seconds) * time.Second)
			worker.want(t, "the healthy worker", numbers(1, 19)...)
		}))
	}
}

func TestStored_ScarceMemoryKeepsTheCountOfCrashes(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := scarceDepot(t, 43<<20)
		for range 12 {
			worker := d.Connect("worker")
			worker.Write(amqptest.Receiving("in", 0, "q"), amqptest.Flow(0, 0, 2))
			wait(3)
			worker.WantAnything()
			d.check(worker.End.Close())
			wait(30)
		}
		if got := d.status().Counts; got.GivenUp == 0 {
			t.Errorf("the spool has counted %+v", got)
		}
	})(t)
}

func TestStored_JobsOfAnotherRouterAreReported(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := storedOptions(storedQueue)
		m := bubble.NewMesh(t, o, "old")
		d := &depot{&filterNet{Mesh: m, t: t}, m.Router("old"), o.Disk}
		d.store(jobs{to: "q", count: 1})
		if ids := m.Add(o, "neighbour").Inside().Spool.Status().Abandoned; len(ids) > 0 {
			t.Errorf("the jobs of %v count as abandoned while that router runs", ids)
		}
		d.Stop()
		d.Ended()
		wantProblem(t, m.Add(o, "new"), measure.Spool, `the id "old"`)
	})(t)
}
