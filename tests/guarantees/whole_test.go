package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// wholeRule is the name of the rule whose addresses have wholeBytes.
const wholeRule = "Whole"

// withWholeBytes adds the setting to all addresses.
func withWholeBytes(configure func(*bubble.Options), bytes int64) func(*bubble.Options) {
	return func(o *bubble.Options) {
		configure(o)
		for i := range o.Addresses {
			setWholeBytes(&o.Addresses[i], bytes)
		}
	}
}

// setWholeBytes has the effect of the setting in a file, where 0 turns gathering off.
func setWholeBytes(a *config.Address, bytes int64) {
	a.WholeBytes = bytes
	a.StreamAll = bytes == 0
}

// wholeLine is a queueLine whose addresses have wholeBytes. The memory limit may be 0.
func wholeLine(line string, bytes, memoryLimit int64) cell {
	c := queueLine(line)
	queues := c.path.configure
	c.path.configure = withWholeBytes(func(o *bubble.Options) {
		queues(o)
		o.MemoryLimit = memoryLimit
	}, bytes)
	return c
}

// upload sends the first bytes of a message of this size, and returns its sender.
func (r *run) upload(at site, address string, size, sent int) *sender {
	s := r.readySender(at, address)
	s.size = size
	s.stallAt = sent
	s.send(1)
	r.sleep(propagation)
	return s
}

func (s *sender) finishUpload() {
	s.stallAt = 0
	s.conn.wake.Broadcast()
}

// sawPart reports whether the receiver has had the beginning of a message without its end.
func (w *worker) sawPart() bool { return w.incoming != nil || w.aborts > 0 }

// No receiver sees a message before it is complete. It holds up no other sender, and is not overtaken by its own.
func ruleWhole(f *fixture) {
	f.attachReceivers()
	f.resume()
	slow, aborting, departing, other := f.newSender(), f.newSender(), f.newSender(), f.newSender()
	for _, s := range []*sender{aborting, departing} {
		f.halfSend(s, 600<<10)
	}
	slow.stallAt = 600 << 10
	large := f.send(slow, 1, 1<<20, traits{})
	behind := f.send(slow, 3, 100, traits{})
	aborting.abortDelivery()
	departing.conn.abort()
	passing := f.send(other, 3, 100, traits{})
	f.sleep(propagation)
	for _, w := range []*worker{f.slow.worker, f.healthy} {
		if w != nil && w.sawPart() {
			f.Fatalf("%s has seen a part of a message", w.name)
		}
		f.wantReceived(w, passing)
	}
	slow.finishUpload()
	f.sleep(propagation)
	f.wantReceived(f.slow.worker, passing, large, behind)
	f.wantReceived(f.healthy, passing, large, behind)
	f.wantOutcomes(large, messaging.StateAccepted)
}

// A router fails while a job or its dead letter is on the last line. Only the receiver's address has the setting.
func TestWhole_LaterRoutersGatherToo(t *testing.T) {
	for _, line := range []string{"A-B", "E-A-B", "E1-A-E2", "A-B-C-E"} {
		for _, source := range []string{retried, dead} {
			t.Run(line+"/"+source, func(t *testing.T) {
				c := wholeLine(line, 32<<20, 0)
				c.path.bandwidth = 20e6
				c.size = size{bytes: 8 << 20}
				whole := c.path.configure
				c.path.configure = func(o *bubble.Options) {
					whole(o)
					for i, a := range o.Addresses {
						if a.Prefix != source {
							setWholeBytes(&o.Addresses[i], 0)
						}
					}
				}
				executeWithoutLedger(t, c, func(r *run) {
					w := r.worker(r.far, source, 1, 0)
					if source == dead {
						r.worker(r.near, retried, 1, 0).decide = func() messaging.DeliveryState { return badInput }
					}
					r.sleep(propagation)
					r.readySender(r.near, retried).send(1)
					r.await(timeout, "half of the job", func() bool { return w.sawPart() || r.far.router.Memory().InUse() > 1<<20 })
					if len(w.received) > 0 {
						r.Fatal("the job has arrived too early")
					}
					r.unlocked(r.routers[len(r.routers)-2].Crash)
					r.sleep(5 * time.Second)
					if w.aborts > 0 {
						r.Error("the receiver has had an abort")
					}
				})
			})
		}
	}
}

func TestWhole_LargerMessageIsStreamed(t *testing.T) {
	for _, line := range []string{"A", "E-A-B"} {
		executeWithoutLedger(t, wholeLine(line, 1<<20, 0), func(r *run) {
			w := r.worker(r.far, tasks, 1, 0)
			r.sleep(propagation)
			s := r.upload(r.near, tasks, 3<<20, 2<<20)
			if !w.sawPart() {
				r.Errorf("%s: the worker has not begun", line)
			}
			s.finishUpload()
			r.awaitReceived(timeout, 1, w)
		})
	}
}

// Without the setting, the job is too large to keep under this memory limit.
func TestWhole_JobIsRetriedAndBecomesADeadLetter(t *testing.T) {
	for _, line := range []string{"A", "E-A"} {
		c := wholeLine(line, 32<<20, 128<<20)
		c.size = size{bytes: 6 << 20}
		executeWithoutLedger(t, c, func(r *run) {
			reader := r.worker(r.near, dead, 1, 0)
			w := r.worker(r.far, retried, 1, 0)
			w.decide = func() messaging.DeliveryState {
				if len(w.received) < 3 {
					return deliveryFailed
				}
				return badInput
			}
			r.sleep(propagation)
			r.readySender(r.near, retried).send(1)
			r.awaitReceived(timeout, 1, reader)
			if len(w.received) != 3 {
				r.Errorf("%s: the job has had %d attempts, want 3", line, len(w.received))
			}
		})
	}
}

func TestWhole_AcceptsNoMoreJobsEarly(t *testing.T) {
	for bytes, want := range map[int]bool{100 << 10: true, 160 << 10: false} {
		c := wholeLine("A", 32<<20, 0)
		c.size = size{bytes: bytes}
		executeWithoutLedger(t, c, func(r *run) {
			r.readySender(r.near, queued).send(1)
			r.sleep(propagation)
			if r.messages[0].hasOutcome != want {
				r.Errorf("a job of %d bytes: accepted early is %t", bytes, !want)
			}
		})
	}
}

// Half-sent messages take all the memory that a client or a tenant can get. Another upload is still gathered.
func TestWhole_BudgetIsShared(t *testing.T) {
	for _, tenants := range [][2]string{{}, {"tenant0", "tenant1"}} {
		c := wholeLine("A", 32<<20, 64<<20)
		whole := c.path.configure
		c.path.configure = func(o *bubble.Options) {
			whole(o)
			o.Vhosts = mixedVhosts
			o.Addresses = append(o.Addresses, config.Address{Pattern: "*/" + tasks + "/#", WorkQueue: true, WholeBytes: 32 << 20})
		}
		executeWithoutLedger(t, c, func(r *run) {
			greedy, other := r.near, r.near
			greedy.hostname, other.hostname = tenants[0], tenants[1]
			conn := r.dial("greedy", greedy, config.RoleNormal)
			for i := range 32 {
				if tenants[0] != "" {
					conn = r.dial(fmt.Sprint("greedy", i), greedy, config.RoleNormal)
				}
				queue := fmt.Sprint(tasks, "/", i)
				r.worker(greedy, queue, 1, 0)
				s := r.senderOn(conn.begin(uint16(len(conn.sessions)), false, sessionWindow).attach(amqptest.Sending(queue, 0, queue)))
				s.size = 2 << 20
				s.stallAt = 1 << 20
				s.send(1)
				r.sleep(tick)
			}
			if !slices.ContainsFunc(r.workers, (*worker).sawPart) {
				r.Error("the budget has not run out")
			}
			w := r.worker(other, tasks, 1, 0)
			r.upload(other, tasks, 3<<20, 2<<20)
			if w.sawPart() {
				r.Errorf("%v: the other upload is streamed", tenants)
			}
		})
	}
}

func TestWhole_SilentMessageGivesItsMemoryUp(t *testing.T) {
	for limit, rejected := range map[int64]bool{64 << 20: true, 1 << 30: false} {
		executeWithoutLedger(t, wholeLine("A", 32<<20, limit), func(r *run) {
			w := r.worker(r.near, tasks, 1, 0)
			base := buffers.InUse()
			s := r.upload(r.near, tasks, 5<<20, 2<<20)
			r.sleep(15 * time.Second)
			s.stallAt = 4 << 20
			s.conn.wake.Broadcast()
			r.sleep(15 * time.Second)
			job := r.messages[0]
			if job.hasOutcome {
				r.Fatal("a message that makes progress has been ended")
			}
			r.sleep(7 * time.Second)
			freed := buffers.InUse()-base < 1<<20
			s.size = 1 << 20
			s.send(1)
			s.finishUpload()
			r.await(timeout, "the next job", func() bool { return len(r.messages) == 2 && r.messages[1].hasOutcome })
			if strings.Contains(string(job.outcomeRaw), "made no progress for 20s") != rejected || freed != rejected {
				r.Errorf("limit %d: the outcome is %q, and the memory is freed: %t", limit, job.outcomeRaw, freed)
			}
			if w.aborts > 0 {
				r.Error("the worker has had an abort")
			}
		})
	}
}

// The budget is below wholeBytes, but a small message is in nobody's way until another one has had to be streamed.
func TestWhole_SmallSilentMessageStaysUntilMemoryIsNeeded(t *testing.T) {
	for _, needed := range []bool{false, true} {
		executeWithoutLedger(t, wholeLine("A", 32<<20, 128<<20), func(r *run) {
			r.worker(r.near, tasks, 1, 0)
			s := r.upload(r.near, tasks, 300<<10, 200<<10)
			if needed {
				r.upload(r.near, tasks, 30<<20, 29<<20).finishUpload()
			}
			r.sleep(25 * time.Second)
			s.finishUpload()
			r.sleep(time.Second)
			job := r.messages[0]
			if !job.hasOutcome || strings.Contains(string(job.outcomeRaw), "made no progress") != needed {
				r.Errorf("memory needed: %t; the outcome is %q", needed, job.outcomeRaw)
			}
		})
	}
}

// More uploads than the memory holds finish within it, whether they are gathered or streamed.
func TestWhole_ManyUploadsUnderASmallLimit(t *testing.T) {
	const uploads, limit = 30, 16 << 20
	for _, line := range []string{"A", "E1-A-E2"} {
		for _, wholeBytes := range []int64{0, 32 << 20} {
			t.Run(fmt.Sprint(line, "/", wholeBytes), func(t *testing.T) {
				c := wholeLine(line, wholeBytes, limit)
				c.size = size{bytes: 2 << 20}
				executeWithoutLedger(t, c, func(r *run) {
					w := r.worker(r.far, tasks, 1, 0)
					r.sleep(propagation)
					for range uploads {
						r.sender(r.near, tasks).send(1)
					}
					r.await(9*time.Second, "the jobs", func() bool { // the upload timer alone would need 15 s
						if r.near.router.Memory().Free() < 0 {
							r.Fatal("the memory limit is exceeded")
						}
						return len(w.received) == uploads
					})
				})
			})
		}
	}
}

// The sender has used its window, and all its bytes are written and kept. Then the memory runs short.
func TestUpload_QuotaShrinksWhileNoBytesMove(t *testing.T) {
	executeWithoutLedger(t, wholeLine("A", 0, 1<<30), func(r *run) {
		w := r.worker(r.near, tasks, 1, 0)
		s := r.upload(r.near, tasks, 12<<20, 200<<10)
		memory := r.near.router.Memory()
		in, _ := r.near.router.Address(tasks).Control().Links()
		sender := in[0].Conn().Holder()
		otherMessages := memory.Share() / 2
		sender.Charge(otherMessages)
		s.finishUpload()
		r.sleep(tick)
		if len(w.received) > 0 {
			r.Fatal("the sender was not paused")
		}
		for range 4000 { // the guaranteed share is divided among all connections
			defer memory.NewHolder(buffers.Unlimited, nil).Close()
		}
		others := memory.NewHolder(buffers.Unlimited, nil)
		defer others.Close()
		taken := memory.Available() + otherMessages
		others.Charge(taken)
		defer others.Charge(-taken)
		sender.Charge(-otherMessages)
		r.awaitReceived(3*time.Second, 1, w)
	})
}

// Only waits take time here, so the line decides the rate unless a router waits for credit.
func TestLargeJobsFillTheLine(t *testing.T) {
	const count, bandwidth = 60, 4e9
	for _, bytes := range []int{100_000, 200_000, 900_000} {
		c := wholeLine("A-B", 32<<20, 0)
		c.rtt = 0
		c.path.bandwidth = bandwidth
		c.size = size{bytes: bytes}
		executeWithoutLedger(t, c, func(r *run) {
			w := r.worker(r.far, tasks, 100, 0)
			r.sleep(propagation)
			s := r.readySender(r.near, tasks)
			s.send(2 * count)
			r.awaitReceived(timeout, 2*count, w)
			took := w.received[2*count-1].receivedAt.Sub(w.received[count-1].receivedAt)
			if atLineRate := count * 8 * float64(bytes) / bandwidth; took.Seconds() > 1.2*atLineRate {
				r.Errorf("%d jobs of %d bytes have taken %v, want %.3f s", count, bytes, took, atLineRate)
			}
		})
	}
}

// While an edge router gathers a message, the credit that it has taken fetches no second one from a broker.
func TestWhole_GatheringKeepsTheCredit(t *testing.T) {
	p := path{routers: []string{"A", "B", "E"}, broker: paths[5].broker, bandwidth: 100e6}
	execute(t, cell{path: p, size: size{bytes: 1 << 20}, rtt: shortRTT}, func(r *run) {
		w := r.worker(r.far, jobs, 0, 0)
		s := r.readySender(r.near, jobs)
		s.send(5)
		r.await(timeout, "the broker", func() bool { return s.sent == 5 && !s.waiting() })
		w.grant(1, false)
		r.awaitReceived(timeout, 1, w)
		r.sleep(time.Second)
		if left := r.tally().stored; left != 4 || r.requeued != 0 {
			r.Errorf("the broker has %d messages left, want 4, and has got %d back", left, r.requeued)
		}
	})
}
