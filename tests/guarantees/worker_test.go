package guarantees

import (
	"cmp"
	"fmt"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
)

type workerState int

const (
	working workerState = iota
	stopped             // neither settles nor grants credit
	leaving             // drains, finishes what it has received, then closes
)

// A worker is a client that processes one message at a time and settles it.
type worker struct {
	*link
	prefetch int // limit of credit plus unprocessed messages; 0 grants no credit
	jobTime  time.Duration
	decide   func() messaging.DeliveryState // optional; the default is to accept
	state    workerState
	busy     bool
	pending  []delivery
	received []*message
}

func dynamic(s *messaging.Source)    { s.Dynamic = true }
func asFallback(s *messaging.Source) { s.Capabilities = []amqp.Symbol{"qd.fallback"} }

// worker attaches a worker. Its own connection has no latency, so that its rate depends
// only on the routers.
func (r *run) worker(at site, address string, prefetch int, jobTime time.Duration, options ...func(*messaging.Source)) *worker {
	a := amqptest.Receiving(fmt.Sprintf("worker%d@%s", len(r.workers), at.router.ID), 0, cmp.Or(r.sources[address], address))
	for _, option := range options {
		option(a.Source)
	}
	if at.settlesSecond {
		a.ReceiverSettleMode = amqp.ReceiverSettleSecond
	}
	at = site{router: at.router, window: at.window, socketBytes: at.socketBytes, jms: at.jms, hostname: at.hostname}
	return r.workerOn(r.attach(at, a), prefetch, jobTime)
}

func (r *run) workerOn(l *link, prefetch int, jobTime time.Duration) *worker {
	w := &worker{link: l, prefetch: prefetch, jobTime: jobTime}
	w.onChange = w.step
	w.onDelivery = func(d delivery) {
		if d.receivers = append(d.receivers, w); d.settled {
			d.settledFor = append(d.settledFor, w)
		}
		d.receivedAt = time.Now()
		w.pending, w.received = append(w.pending, d), append(w.received, d.message)
	}
	r.workers = append(r.workers, w)
	return w
}

// step does whatever the worker's state allows.
func (w *worker) step() {
	if !w.open() || w.state == stopped {
		return
	}
	for !w.busy && len(w.pending) > 0 {
		if w.jobTime == 0 {
			w.finishJob()
			continue
		}
		w.busy = true
		w.conn.run.after(w.jobTime, func() { // w.run may be only the ledger of a probe
			w.busy = false
			if w.state != stopped {
				w.finishJob()
				w.step()
			}
		})
	}
	held := len(w.pending) + w.credit()
	if w.incoming != nil {
		held++
	}
	switch {
	case w.state == working && w.prefetch > 0 && held <= w.prefetch/2:
		w.grant(w.credit()+w.prefetch-held, false)
	case w.state == leaving && held == 0:
		w.close()
	case w.state == leaving && w.credit() > 0 && !w.drain:
		w.grant(w.credit(), true)
	}
}

func (w *worker) finishJob() {
	d, outcome := w.pending[0], messaging.Accepted
	if w.decide != nil {
		outcome = w.decide()
	}
	w.answer(d, outcome)
	w.pending = w.pending[1:]
}

func (w *worker) answer(d delivery, outcome messaging.DeliveryState) {
	if w.settle(d, outcome) {
		d.verdicts = append(d.verdicts, verdict{w, outcome.Kind, asksForRetry(outcome)})
	}
}

func (w *worker) become(state workerState) {
	if w.state != leaving {
		w.state = state
	}
	w.step()
}

// leave disconnects cleanly and waits until that is done.
func (w *worker) leave() {
	w.run.Helper()
	w.become(leaving)
	w.run.await(timeout, w.conn.name+" to drain and close", func() bool { return w.ended })
}

// poll grants credit with drain set, and returns how many messages that brought.
func (w *worker) poll(credit int) int {
	w.run.Helper()
	before := len(w.received)
	w.grant(credit, true)
	w.run.await(timeout, "the drain of "+w.conn.name, func() bool { return w.credit() == 0 && w.incoming == nil })
	return len(w.received) - before
}
