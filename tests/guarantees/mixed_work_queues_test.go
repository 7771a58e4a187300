package guarantees

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
)

// A crew is the senders and workers of a work queue, beside all other traffic. No fault excuses the loss of one of its
// jobs, except the end of the sender's own router.
type crew struct {
	*probe
	address string
	rng     *rand.Rand
}

func (m *mixed) startCrews() {
	on := map[string]bool{tasks: m.workQueue, serial: m.singleActive, retried: m.deadLetters, queued: m.acceptQueued, parcels: m.messageGroups}
	for _, address := range []string{tasks, serial, retried, queued, parcels} {
		if on[address] {
			ledger := &run{T: m.T, violations: m.violations, start: m.start, quiet: true}
			m.crews = append(m.crews, &crew{&probe{m: m, ledger: ledger}, address, m.random(address)})
		}
	}
}

func (m *mixed) stirCrews() {
	for _, c := range m.crews {
		if len(m.live) > 0 {
			pick(c.rng, []func(){c.hire, c.fire, c.fire, c.submit, c.submit, c.releaseBatch, c.occupy})()
		}
	}
}

func (c *crew) hire() {
	m, at := c.m, pick(c.rng, c.m.live)
	w := c.receive(site{router: at}, c.address, pick(c.rng, []int{1, 5, 100}))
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
	m.logf("%s receives from %s at %s", w.name, c.address, at.ID)
	if c.address == serial {
		c.ledger.watchOrder(w, c.unsettled)
	}
	if c.address == parcels {
		c.ledger.watchGroupOrder(w, func(job *message) bool { return len(job.receivers) >= 5 || job.hasOutcome })
	}
	if c.hasDeadLetters() {
		c.receive(site{router: pick(c.rng, m.live)}, deadLettersOf(c.address), pick(c.rng, []int{1, 100}))
	}
}

// occupy keeps a worker busy for longer than a failed job waits for it.
func (c *crew) occupy() {
	if c.address == serial || len(c.ledger.workers) == 0 {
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
	if c.address == serial || c.rng.IntN(2) == 0 {
		return
	}
	w := c.receive(site{router: pick(c.rng, c.m.live)}, c.address, 10)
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
func (c *crew) isHopeless(job *message) bool { return c.hasDeadLetters() && job.number%7 == 1 }

// deadLettersOf keeps the dead letters of each crew apart, because a ledger knows only its own jobs.
func deadLettersOf(queue string) string { return dead + "/" + queue }

func (c *crew) hasDeadLetters() bool { return c.address == retried || c.address == queued }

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
		s := c.ledger.senderOn(c.attach(c.connect(site{router: pick(c.rng, c.m.live)}), amqptest.Sending("", 0, target)))
		s.presettled, s.autoClose, s.answersDrain = c.rng.IntN(3) == 0, c.rng.IntN(3) == 0, func() bool { return false }
		c.m.logf("%s has the target %q at %s, pre-settled %t", s.name, target, s.conn.router.ID, s.presettled)
	}
	s := pick(c.rng, c.ledger.senders)
	if c.address == parcels {
		sendGroups(s, c.rng, c.address, 1+c.rng.IntN(24))
		return
	}
	if c.rng.IntN(12) == 0 {
		sendTo(s, 1, 160<<10, c.address)
	}
	if c.hasDeadLetters() && c.rng.IntN(3) == 0 {
		s.enqueue(3, traits{target: c.address, ttl: tick}.template(100, true))
	}
	sendTo(s, 1+c.rng.IntN(12), 100, c.address)
}

// lacks says what is wrong with a job, if anything.
func (c *crew) lacks(job *message) string {
	done := slices.ContainsFunc(job.verdicts, func(v verdict) bool { return v.outcome == messaging.StateAccepted })
	hopeless := len(job.receivers) >= 5 && !c.hasDeadLetters()
	deadLetter := slices.ContainsFunc(job.receivers, func(w *worker) bool { return w.source.Address == deadLettersOf(c.address) })
	routerGone := !slices.Contains(c.m.live, job.sender.conn.router)
	switch {
	case deadLetter && !c.isHopeless(job) && job.ttl == 0 && !routerGone:
		return fmt.Sprintf("is a dead letter after %d attempts", len(job.receivers)-1)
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
	}
}
