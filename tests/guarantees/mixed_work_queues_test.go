package guarantees

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
)

// A crew is the senders and workers of a work queue, beside all other traffic. No fault excuses the loss of one of its
// jobs, except the end of the sender's own router. If the queue is stored, that excuses only the jobs that were not accepted.
type crew struct {
	*probe
	crewQueue
	rng *rand.Rand

	committed, rolledBack []*message // as their senders have asked
}

// A crewQueue describes the address of a crew.
type crewQueue struct {
	address string
	source  string // where its workers attach, if that is not the address
	tenant  string

	isSerial, hasGroups, hasDeadLetters, isStored bool
}

func (m *mixed) startCrews() {
	add := func(on bool, q crewQueue) {
		if on {
			ledger := &run{T: m.T, violations: m.violations, start: m.start, quiet: true}
			m.crews = append(m.crews, &crew{probe: &probe{m: m, ledger: ledger}, crewQueue: q, rng: m.random(q.address)})
		}
	}
	add(m.workQueue, crewQueue{address: tasks})
	add(m.singleActive, crewQueue{address: serial, isSerial: true})
	add(m.deadLetters, crewQueue{address: retried, hasDeadLetters: true})
	add(m.acceptQueued, crewQueue{address: queued, hasDeadLetters: true})
	add(m.messageGroups, crewQueue{address: parcels, hasGroups: true})
	for _, q := range m.storedQueues() {
		add(true, q)
	}
}

// anywhere returns a random place for a client.
func (c *crew) anywhere() site { return site{router: pick(c.rng, c.m.live), hostname: c.tenant} }

func (c *crew) addWorker(prefetches ...int) *worker {
	at := c.anywhere()
	return c.receive(at, cmp.Or(c.source, c.address), pick(c.rng, prefetches))
}

func (m *mixed) stirCrews() {
	for _, c := range m.crews {
		if len(m.live) > 0 {
			events := []func(){c.hire, c.fire, c.fire, c.submit, c.submit, c.releaseBatch, c.occupy}
			if c.isStored {
				events = append(events, c.submitInTransaction)
			}
			pick(c.rng, events)()
		}
	}
}

func (c *crew) hire() {
	w := c.addWorker(1, 5, 100)
	w.jobTime = pick(c.rng, []time.Duration{0, tick})
	w.decide = func() messaging.DeliveryState {
		if job := w.pending[0].message; c.isHopeless(job) {
			return []messaging.DeliveryState{deliveryFailed, badInput, messaging.Modified(true, true, nil)}[job.number%3]
		}
		if c.rng.IntN(20) == 0 {
			return pick(c.rng, []messaging.DeliveryState{messaging.Released, messaging.Modified(true, false, nil)})
		}
		return messaging.Accepted
	}
	c.m.logf("%s receives from %s at %s", w.name, c.address, w.conn.router.ID)
	if c.isSerial {
		c.ledger.watchOrder(w, c.unsettled, c.mayBeUnstored)
	}
	if c.hasGroups {
		c.ledger.watchGroupOrder(w, c.mayHaveEnded)
	}
	if c.hasDeadLetters {
		c.receive(c.anywhere(), deadLettersOf(c.address), pick(c.rng, []int{1, 100}))
	}
}

// mayHaveEnded reports whether the routers may have given up a job that no worker has decided.
func (c *crew) mayHaveEnded(job *message) bool {
	if c.isStored {
		return c.mayBeUnstored(job)
	}
	return len(job.receivers) >= 5 || job.hasOutcome
}

// occupy keeps a worker busy for longer than a failed job waits for it.
func (c *crew) occupy() {
	if c.isSerial || len(c.ledger.workers) == 0 {
		return
	}
	w, d := pick(c.rng, c.ledger.workers), time.Duration(4+c.rng.IntN(8))*time.Second
	if w.open() && w.prefetch == 1 {
		c.m.logf("%s gives no credit for %v", w.name, d)
		w.prefetch = 0
		c.m.after(d, func() { w.prefetch = 1; w.step() })
	}
}

// releaseBatch is a worker that attaches for one batch, and releases all of it.
func (c *crew) releaseBatch() {
	if c.isSerial || c.rng.IntN(2) == 0 {
		return
	}
	w := c.receive(c.anywhere(), cmp.Or(c.source, c.address), 10)
	w.jobTime = time.Hour
	c.m.sleep(2 * tick)
	defer w.close()
	if !w.open() {
		return
	}
	c.m.logf("%s releases its batch of %d from %s", w.name, len(w.pending), c.address)
	c.m.coverage["jobs of released batches"] += len(w.pending)
	w.grant(0, true)
	for _, d := range w.pending {
		w.answer(d, messaging.Released)
	}
}

// isHopeless reports whether every worker fails a job, which has to become a dead letter.
func (c *crew) isHopeless(job *message) bool { return c.hasDeadLetters && job.number%7 == 1 }

// deadLettersOf keeps the dead letters of each crew apart, because a ledger knows only its own jobs.
func deadLettersOf(queue string) string { return dead + "/" + queue }

// unsettled reports whether the routers may lately have disagreed.
func (c *crew) unsettled() bool {
	since, now := time.Now().Add(-10*time.Second), time.Now()
	return c.m.disrupted(since, now) || slices.ContainsFunc(c.m.network.stalls, func(p *period) bool { return p.overlaps(since, now) })
}

func (c *crew) fire() {
	i := slices.IndexFunc(c.ledger.workers, func(w *worker) bool { return w.open() && len(w.received) > 0 })
	if i >= 0 {
		w := c.ledger.workers[i]
		c.m.logf("%s leaves with %d jobs", w.name, len(w.pending))
		pick(c.rng, []func(){w.close, w.conn.abort})()
	}
}

func (c *crew) submit() {
	if len(c.ledger.senders) == 0 || c.rng.IntN(3) == 0 {
		target := pick(c.rng, []string{c.address, ""})
		s := c.ledger.senderOn(c.attach(c.connect(c.anywhere()), amqptest.Sending("", 0, target)))
		s.presettled, s.autoClose, s.answersDrain = c.rng.IntN(3) == 0, c.rng.IntN(3) == 0, func() bool { return false }
		c.m.logf("%s has the target %q at %s, pre-settled %t", s.name, target, s.conn.router.ID, s.presettled)
	}
	s := pick(c.rng, c.ledger.senders)
	if c.hasGroups {
		sendGroups(s, c.rng, c.address, 1+c.rng.IntN(24))
		return
	}
	if c.rng.IntN(12) == 0 {
		sendTo(s, 1, 160<<10, c.address)
	}
	if c.hasDeadLetters && c.rng.IntN(3) == 0 {
		s.enqueue(3, traits{target: c.address, ttl: tick}.template(100, true))
	}
	sendTo(s, 1+c.rng.IntN(12), 100, c.address)
}

// lacks says what is wrong with a job, if anything.
func (c *crew) lacks(job *message) string {
	done := slices.ContainsFunc(job.verdicts, func(v verdict) bool { return v.outcome == messaging.StateAccepted })
	hopeless := len(job.receivers) >= 5 && !c.hasDeadLetters && !c.isStored
	deadLetter := slices.ContainsFunc(job.receivers, func(w *worker) bool { return w.source.Address == deadLettersOf(c.address) })
	routerGone := !slices.Contains(c.m.live, job.sender.conn.router)
	switch {
	case deadLetter && !c.isHopeless(job) && job.ttl == 0 && (!routerGone || c.isStored):
		return fmt.Sprintf("is a dead letter after %d attempts", len(job.receivers)-1)
	case c.mayBeUnstored(job), slices.Contains(c.rolledBack, job):
	case c.isStored && job.outcome == messaging.StateAccepted && !done:
		return "was stored, and is not done"
	case job.outcome == messaging.StateAccepted && (done || c.address == queued && routerGone):
	case job.outcome == messaging.StateRejected && hopeless && bytes.Contains(job.outcomeRaw, []byte("attempts")):
	case job.hasOutcome:
		return fmt.Sprintf("is %v after %d attempts: %q", job.outcome, len(job.receivers), job.outcomeRaw)
	case routerGone:
	case !done && !hopeless:
		return "is not done"
	case job.sender.open() && !job.sender.presettled:
		return "has no outcome"
	}
	return ""
}

// repeated describes a job that was handed out again after a worker had accepted it, unless an outage may have lost the
// outcome on its way.
func (c *crew) repeated(job *message) string {
	i := slices.IndexFunc(job.verdicts, func(v verdict) bool { return v.outcome == messaging.StateAccepted })
	if i < 0 || i == len(job.verdicts)-1 && job.verdicts[i].by == job.receivers[len(job.receivers)-1] {
		return ""
	}
	if c.m.disrupted(job.sentAt, job.receivedAt) {
		c.m.coverage["jobs repeated in an outage"]++
		return ""
	}
	return fmt.Sprintf("was accepted by %s, and also went to %s", job.verdicts[i].by.name, job.receivers[len(job.receivers)-1].name)
}

func (m *mixed) checkCrews() {
	for _, c := range m.crews {
		c.hire()
		m.eventually(3*timeout, func() bool {
			sends := slices.ContainsFunc(c.ledger.senders, func(s *sender) bool { return s.open() && len(s.backlog) > 0 })
			return !sends && !slices.ContainsFunc(c.ledger.messages, func(job *message) bool { return c.lacks(job) != "" })
		})
		for _, job := range c.ledger.messages {
			m.coverage["jobs of work queues"]++
			if lack := c.lacks(job); lack != "" {
				m.violation("job lost", "%s: %v (%d bytes) %s; %s", c.address, job, job.size, lack, c.ledger.status())
			}
			if repeat := c.repeated(job); repeat != "" {
				m.violation("job repeated", "%s: %v %s", c.address, job, repeat)
			}
		}
		if c.isStored {
			c.checkStored()
		}
	}
}
