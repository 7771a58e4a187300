package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp/messaging"
)

// defaultLine is a queueLine with the default of wholeBytes. Only its last router has the memory limit, which may be 0.
func defaultLine(line string, memoryLimit int64, test func(*run)) func(*testing.T) {
	return func(t *testing.T) {
		executeWithoutLedger(t, queueLine(line), func(r *run) {
			r.far.router.Memory().SetLimit(memoryLimit / 8 * 5)
			test(r)
		})
	}
}

func TestWholeDefault_Sizes(t *testing.T) {
	for _, c := range []struct {
		address  string
		limit    int64
		sent     int
		streamed bool
	}{
		{jobs, 0, 4<<20 - 100_000, false},
		{jobs, 0, 4<<20 + 100_000, true},
		{topic, 0, 4<<20 - 100_000, false},
		{event, 0, 4<<20 - 100_000, false},
		{event, 0, 4<<20 + 100_000, true},
		{tasks, 0, 32<<20 - 100_000, false},
		{tasks, 0, 32<<20 + 100_000, true},
		{jobs, 128 << 20, 2_000_000, false},
		{tasks, 256 << 20, 20_000_000, false},
		{tasks, 128 << 20, 20_000_000, true},
	} {
		t.Run(fmt.Sprint(c.address, "/", c.limit>>20, "/", c.sent), defaultLine("A", c.limit, func(r *run) {
			w := r.worker(r.near, c.address, 1, 0)
			s := r.upload(r.near, c.address, c.sent+1<<20, c.sent)
			if w.sawPart() != c.streamed {
				r.Errorf("the receiver has begun: %t", w.sawPart())
			}
			s.finishUpload()
			r.awaitReceived(timeout, 1, w)
		}))
	}
}

// Large jobs that wait for workers take only a part of the budget for gathering, whichever router they have entered at.
func TestWholeDefault_LeavesMemory(t *testing.T) {
	const limit = 128 << 20
	for _, line := range []string{"A", "E-A", "A-E", "B-A"} {
		t.Run(line, defaultLine(line, limit, func(r *run) {
			var workers []*worker
			for i := range 3 {
				w := r.worker(r.far, fmt.Sprint(tasks, "/", i), 1, 0)
				w.become(stopped)
				workers = append(workers, w)
			}
			r.sleep(propagation)
			memory := r.far.router.Memory()
			for i := range workers {
				s := r.readySender(r.near, fmt.Sprint(tasks, "/", i))
				s.size = 20_000_000
				s.send(1)
				r.sleep(time.Second)
			}
			if used := memory.InUse(); used > limit/4 {
				r.Errorf("the waiting jobs take %d MiB", used>>20)
			}
			w := r.worker(r.far, jobs, 1, 0)
			s := r.upload(r.far, jobs, 2_000_000, 1_900_000)
			if w.sawPart() {
				r.Error("a message of 2 MB is streamed")
			}
			s.finishUpload()
			for _, w := range workers {
				w.become(working)
				r.awaitReceived(timeout, 1, w)
			}
		}))
	}
}

// The ttl runs neither during the upload nor while the message crosses a slow line. The larger message is streamed in the end.
func TestWhole_TTLStartsAtTheEnd(t *testing.T) {
	for _, line := range []string{"A", "E1-A-B-E2"} {
		for _, size := range []int{1 << 20, 5 << 20} {
			t.Run(fmt.Sprint(line, "/", size), func(t *testing.T) {
				c := queueLine(line)
				c.path.bandwidth = 2e6
				if size > 4<<20 {
					c.path.bandwidth = 0
				}
				executeWithoutLedger(t, c, func(r *run) {
					w := r.worker(r.far, jobs, 1, 0)
					r.sleep(propagation)
					s := r.readySender(r.near, jobs)
					s.stallAt = 500_000
					f := fixture{addressKind: addressKind{target: jobs}}
					f.run = r
					f.send(s, 1, size, traits{ttl: 2 * time.Second})
					r.sleep(5 * time.Second)
					s.finishUpload()
					r.await(timeout, "the outcome", func() bool { return r.messages[0].hasOutcome })
					if m := r.messages[0]; m.outcome != messaging.StateAccepted || len(w.received) != 1 {
						r.Errorf("the outcome is %v", m.outcome)
					}
				})
			})
		}
	}
}
