package guarantees

import (
	"strings"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

// batcher attaches a receiver that renews its credit as messages arrive, and settles only whole batches.
func (r *run) batcher(at site, address string, batch int) *worker {
	w := r.worker(at, address, 0, 0)
	w.onChange = func() {
		if !w.open() {
			return
		}
		for len(w.pending) >= batch {
			for range batch {
				w.finishJob()
			}
		}
		if w.credit() < 300 {
			w.grant(1000, false)
		}
	}
	return w
}

func TestBatchesExceedSenderCredit(t *testing.T) {
	const batch = 2500 // more than a capacity grows to on a short path
	for source, target := range map[string]string{jobs: jobs, billing: event} {
		for _, p := range paths[:6] {
			if p.broker != nil && source != jobs {
				continue
			}
			t.Run(target+"/"+p.name, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: size{bytes: 20}}, func(r *run) {
					w := r.batcher(r.far, source, batch)
					r.sleep(propagation)
					s := r.readySender(r.near, target)
					s.send(batch)
					r.awaitReceived(time.Second, batch, w)
					(&shareRun{run: r}).wantOutcomes(s, messaging.StateAccepted)
				})
			})
		}
	}
}

func TestConfiguredCapacityBoundsBatches(t *testing.T) {
	p := paths[0]
	p.configure = func(o *bubble.Options) { o.Limits.LinkCapacity = 100 }
	executeWithoutLedger(t, cell{path: p, size: size{bytes: 20}}, func(r *run) {
		w := r.batcher(r.far, jobs, 500)
		r.readySender(r.near, jobs).send(500)
		r.sleep(12 * time.Second)
		texts := r.problems(measure.UnsettledLimit)
		if len(w.received) != 100 || len(texts) != 1 || !strings.Contains(texts[0], "100 of its messages") {
			r.Fatalf("the receiver has %d messages, and the problems are %q", len(w.received), texts)
		}
		for len(w.pending) > 0 {
			w.finishJob()
		}
		r.sleep(2 * time.Second)
		if texts := r.problems(measure.UnsettledLimit); len(texts) > 0 {
			r.Errorf("the batch is settled: %q", texts)
		}
	})
}

func TestUnsettledMessagesOfALinkAreBounded(t *testing.T) {
	const limit = 32768
	executeWithoutLedger(t, cell{path: paths[0], size: size{bytes: 20}}, func(r *run) {
		w := r.batcher(r.far, jobs, 2*limit)
		r.readySender(r.near, jobs).send(limit + 100)
		r.sleep(12 * time.Second)
		if texts := r.problems(measure.UnsettledLimit); len(w.received) != limit || len(texts) != 1 {
			r.Errorf("the receiver has %d messages, want %d; the problems are %q", len(w.received), limit, texts)
		}
	})
}
