package guarantees

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// A fleet has a work queue for each device of the tenant that near and far connect as.
type fleet struct {
	*run
	anonymous bool
}

func withFleet(t *testing.T, limit int64, routers []string, scenario func(fleet)) {
	p := path{routers: routers, configure: func(o *bubble.Options) {
		queues := config.DefaultAddress()
		queues.Pattern, queues.WorkQueue = "*/devices/#", true
		accepting := config.Address{Pattern: "*/devices/queued", WorkQueue: true, AcceptWhen: "queued"}
		o.Addresses, o.Vhosts, o.MemoryLimit = append(o.Addresses, queues, accepting), mixedVhosts, limit
	}}
	executeWithoutLedger(t, cell{path: p}, func(r *run) {
		r.near.hostname, r.far.hostname = "tenant0", "tenant0"
		scenario(fleet{run: r})
	})
}

func device(i int) string { return fmt.Sprint("devices/", i) }

func (f fleet) senderTo(address string) *sender {
	if f.anonymous {
		address = ""
	}
	return f.sender(f.near, address)
}

// leaveJobs has a sender offer n jobs and close. It returns how many it got credit for.
func (f fleet) leaveJobs(address string, n, bytes int) int {
	s := f.senderTo(address)
	sendTo(s, n, bytes, address)
	f.sleep(tick)
	s.conn.close()
	f.sleep(tick)
	return s.sent
}

func (f fleet) wantFlowing(address string) {
	f.Helper()
	w := f.worker(f.far, address, 100, 0)
	f.sleep(propagation)
	sendTo(f.senderTo(address), 40, 100, address)
	f.awaitReceived(5*tick, 40, w)
	w.leave()
}

func (f fleet) wantOtherTenantFlowing() {
	f.Helper()
	f.near.hostname, f.far.hostname = "tenant1", "tenant1"
	f.wantFlowing("devices/healthy")
	f.near.hostname, f.far.hostname = "tenant0", "tenant0"
}

func TestDeparted_JobsHoldBackOnlyTheirOwner(t *testing.T) {
	const each, size = 5, 60_000
	for name, c := range map[string]struct {
		routers   []string
		anonymous bool
		holds     *bottleneck
	}{
		"named":           {[]string{"A"}, false, slowCredit},
		"named-unsettled": {[]string{"E", "A"}, false, slowSettlement},
		"anonymous":       {[]string{"E", "A"}, true, slowCredit},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 32<<20, c.routers, func(f fleet) {
				f.anonymous = c.anonymous
				early := f.worker(f.far, "devices/early", 100, 0)
				established := f.senderTo("devices/early")
				var left []int
				limited := false
				for sent := each; sent > 0; {
					busy := f.hungReceiver(f.far, device(len(left)), c.holds)
					sent = f.leaveJobs(device(len(left)), each, size)
					busy.conn.abort()
					left = append(left, sent)
					if f.near.router.Memory().Short() {
						f.Fatalf("memory is short after the jobs %v", left)
					}
					if sent > 0 && sent < each && !limited {
						limited = true
						f.wantFlowing("devices/healthy")
					}
				}
				if len(f.messages)*size < 6<<20 {
					f.Errorf("senders are stopped after the jobs %v, although there is memory", left)
				}
				f.wantOtherTenantFlowing()
				fleet{f.run, !f.anonymous}.wantFlowing("devices/healthy")
				fleet{f.run, false}.wantFlowing("plain")
				sendTo(established, 600, 100, "devices/early")
				f.awaitReceived(5*tick, 600, early)
				f.sleep(timeout)
				if texts := f.problems(measure.ShortMemory); len(texts) != 1 || !strings.Contains(texts[0], `tenant "tenant0"`) {
					f.Errorf("the problems are %q, want one that names the tenant", texts)
				}

				held := f.senderTo("devices/early")
				sendTo(held, 1, 100, "devices/early")
				f.sleep(tick)
				for i, n := range left {
					f.awaitReceived(timeout, n, f.worker(f.far, device(i), 10, 0))
				}
				f.awaitReceived(timeout, 601, early)
			})
		})
	}
}

// Producers go on until they are held back or rejected. A worker of the same user must still be able to send.
func TestDeparted_JobsLeaveHealthyQueuesOpen(t *testing.T) {
	const queues = 16
	for _, anonymous := range []bool{false, true} {
		t.Run(fmt.Sprint("anonymous=", anonymous), func(t *testing.T) {
			withFleet(t, 32<<20, []string{"A"}, func(f fleet) {
				f.anonymous = anonymous
				f.fillMemory(queues)
				f.wantFlowing("devices/healthy")
				f.wantFlowing("plain")
				f.drain(queues)
			})
		})
	}
}

// fillMemory leaves jobs at queues with a hung worker, until their producers are held back or rejected.
func (f fleet) fillMemory(queues int) {
	for i := range queues {
		f.hungReceiver(f.far, device(i), slowCredit)
	}
	for i := 0; f.leaveJobs(device(i%queues), 1, 200_000) > 0 && f.messages[len(f.messages)-1].outcome != messaging.StateRejected; i++ {
		if f.near.router.Memory().Short() {
			f.Fatalf("memory is short after %d jobs", i)
		}
	}
}

func (f fleet) drain(queues int) {
	for i := range queues {
		f.worker(f.far, device(i), 10, 0)
	}
	f.sleep(timeout)
}

// Beyond the mark, workers hold more jobs than the allowance. Each may need a new sender to finish its job.
func TestDeparted_WorkersCanSend(t *testing.T) {
	const full, busy = 16, 20
	for _, anonymous := range []bool{false, true} {
		t.Run(fmt.Sprint("anonymous=", anonymous), func(t *testing.T) {
			withFleet(t, 32<<20, []string{"A"}, func(f fleet) {
				f.anonymous = anonymous
				f.fillMemory(full)
				var workers []*worker
				for i := range busy {
					workers = append(workers, f.worker(f.far, device(full+i), 1, time.Hour))
					f.sleep(tick)
					f.leaveJobs(device(full+i), 1, 60_000)
				}
				f.awaitReceived(tick, busy, workers...)
				if !anonymous && f.leaveJobs(device(full), 1, 100)+f.leaveJobs(device(full), 1, 100) != 1 {
					f.Error("senders must get credit until a job waits at their queue")
				}
				f.wantFlowing("devices/healthy")

				for _, w := range workers[1:] { // their jobs now spend the allowance
					w.conn.abort()
				}
				next := f.worker(f.far, "devices/next", 10, 0)
				f.sleep(2 * sweepInterval)
				if f.leaveJobs("devices/next", 1, 100) > 0 {
					f.Error("a producer has credit beyond the allowance")
				}
				attach := amqptest.Sending("result", 1, map[bool]string{false: "devices/next"}[anonymous])
				results := f.senderOn(workers[0].session.attach(attach))
				sendTo(results, 3, 100, "devices/next")
				f.awaitReceived(sweepInterval, 3, next)
				if f.sleep(sweepInterval); anonymous {
					sendTo(results, 1, 100, "devices/absent")
					f.sleep(sweepInterval)
					if m := f.messages[len(f.messages)-1]; m.outcome != messaging.StateRejected {
						f.Errorf("a job that would have to wait is %v", m.outcome)
					}
					sendTo(results, 1, 100, "devices/queued")
					f.sleep(sweepInterval)
					if m := f.messages[len(f.messages)-1]; m.outcome == messaging.StateRejected {
						f.Error("a queue with acceptWhen: queued has rejected a job")
					}
					f.worker(f.far, "devices/queued", 1, 0)
				}
				workers[0].finishJob()
				f.drain(full + busy)
			})
		})
	}
}

// With 7 KiB for each link instead of their one connection, these jobs would seem to take 9 MiB.
func TestDeparted_AConnectionIsChargedOnce(t *testing.T) {
	const queues, each = 5, 200
	withFleet(t, 32<<20, []string{"A"}, func(f fleet) {
		session := f.dial("producer", f.near, config.RoleNormal).begin(0, false, sessionWindow)
		for q := range queues {
			f.hungReceiver(f.far, device(q), slowCredit)
			for i := q * each; i < (q+1)*each; i++ {
				s := f.senderOn(session.attach(amqptest.Sending(fmt.Sprint(i), uint32(i), device(q))))
				sendTo(s, 1, 8, device(q))
				f.sleep(time.Millisecond)
				s.detach()
			}
		}
		memory := f.near.router.Memory()
		others := memory.NewHolder(buffers.Client, nil)
		others.Charge(memory.Available() - 2<<20) // the mark is 6 MiB
		late := f.sender(f.near, device(0))
		f.sleep(tick)
		if len(f.messages) != queues*each || late.credit() <= 1 {
			f.Errorf("a new sender has %d credits after %d jobs", late.credit(), len(f.messages))
		}
		others.Charge(-others.Held())
		others.Close()
		f.drain(queues)
	})
}

func TestDeparted_JobsCountAfterReload(t *testing.T) {
	const queues = 18
	p := path{routers: []string{"A"}, configure: func(o *bubble.Options) { o.MemoryLimit = 32 << 20 }}
	executeWithoutLedger(t, cell{path: p}, func(r *run) {
		for i := range queues {
			r.hungReceiver(r.far, device(i), slowCredit)
			r.readySender(r.near, device(i))
		}
		r.unlocked(func() { r.near.router.ReloadWith(config.Address{Prefix: "devices", WorkQueue: true}) })
		for i, s := range r.senders {
			sendTo(s, 16, 60_000, device(i))
			r.sleep(tick)
			s.conn.close()
		}
		r.sleep(timeout)
		if texts := fmt.Sprint(r.problems(measure.ShortMemory)); !strings.Contains(texts, "MiB of jobs") {
			r.Errorf("the problems are %s, want one about the jobs", texts)
		}
		for i := range queues {
			r.worker(r.far, device(i), 10, 0)
		}
		r.sleep(timeout)
	})
}

func TestDeparted_TenantsDoNotShareAnAccount(t *testing.T) {
	withFleet(t, 32<<20, []string{"A"}, func(f fleet) {
		f.anonymous = true
		for f.leaveJobs(device(0), 2, 200_000) > 0 {
		}
		f.wantOtherTenantFlowing()
		fleet{f.run, false}.wantFlowing(device(1))
		f.worker(f.far, device(0), 10, 0)
		f.sleep(timeout)
	})
}

func TestDeparted_QueuesAreLimitedForEachTenant(t *testing.T) {
	const queues, each = 4096, 200
	withFleet(t, 0, []string{"A"}, func(f fleet) {
		f.anonymous = true
		for first := 0; first < queues; first += each {
			s := f.sender(f.near, "")
			s.autoClose = true
			for i := range each {
				s.enqueue(1, traits{target: device(first + i), ttl: 2 * sweepInterval}.template(8, true))
			}
			f.sleep(tick)
		}
		if n := f.total(waitingCount); n != queues {
			f.Errorf("%d jobs wait, want %d", n, queues)
		}
		f.near.hostname = "tenant1"
		f.leaveJobs(device(0), 1, 8)
		f.far.hostname = "tenant1"
		f.awaitReceived(timeout, 1, f.worker(f.far, device(0), 1, 0))
		f.sleep(4 * sweepInterval)
	})
}

// Small jobs arrive as one run, which falls apart when its worker leaves.
func TestDeparted_JobsCountAfterTheirRunHasEnded(t *testing.T) {
	const n = 20
	withFleet(t, 0, []string{"A"}, func(f fleet) {
		busy := f.hungReceiver(f.far, device(0), slowWindow)
		sendTo(f.readySender(f.near, device(0)), n, 100, device(0))
		f.sleep(tick)
		busy.conn.abort()
		f.sleep(tick)
		rest := n - len(busy.received)
		f.unlocked(func() {
			if got := f.near.router.Incoming(0).Jobs(); int(got) != rest {
				f.Errorf("the link counts %d jobs, want %d", got, rest)
			}
		})
		f.awaitReceived(timeout, rest, f.worker(f.far, device(0), n, 0))
	})
}
