package guarantees

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
)

// In some runs every router has a disk, and crews work on stored queues. Most crashes are then power cuts. In runs with slow clients,
// a disk also fills up or fails for a while.

const stockEvents = "stockEvents"

var allStoredQueues = []crewQueue{
	{address: "stock/plain"},
	{address: "stock/retried", hasDeadLetters: true},
	{address: "stock/serial", isSerial: true},
	{address: "stock/groups", hasGroups: true},
	{address: "stock/own", tenant: "tenant0", hasDeadLetters: true},
	{address: "stock/ownGroups", tenant: "tenant1", hasGroups: true},
	{address: stockEvents + "/a", source: "$share/audit/" + stockEvents + "/#", hasDeadLetters: true},
}

// storedQueues draws the stored queues of the run.
func (p *plan) storedQueues() (list []crewQueue) {
	if !p.stored {
		return nil
	}
	for _, i := range p.random("stored queues").Perm(len(allStoredQueues))[:2] {
		q := allStoredQueues[i]
		q.isStored = true
		list = append(list, q)
	}
	return list
}

// sectionName returns what the routers call an address of the queue's clients.
func (q crewQueue) sectionName(address string) string {
	return strings.TrimPrefix(q.tenant+"/"+address, "/")
}

// sections configures a stored queue, and its topic and dead-letter address if it has them.
func (q crewQueue) sections() (list []config.Address) {
	a := config.DefaultAddress()
	a.Prefix, a.WorkQueue, a.AcceptWhen = q.sectionName(q.address), true, "stored"
	if q.hasDeadLetters {
		letters := a
		letters.Prefix = q.sectionName(deadLettersOf(q.address))
		list = append(list, letters)
		a.Retry, a.DeadLetterAddress = 8*time.Second, deadLettersOf(q.address)
	}
	if q.source != "" {
		events := config.DefaultAddress()
		events.Prefix, events.Distribution = stockEvents, config.Topic
		list = append(list, events)
		a.Prefix, a.Pattern = "", q.source
	}
	a.SingleActive, a.MessageGroups = q.isSerial, q.hasGroups
	return append(list, a)
}

// disks is what happens to the disks of the routers.
type disks struct {
	rng      *rand.Rand // nil in runs without them
	troubles []*period
}

func (d *disks) hadTroubleSince(t time.Time) bool {
	return slices.ContainsFunc(d.troubles, func(p *period) bool { return p.overlaps(t, time.Now()) })
}

// troubleDisks sometimes fills a disk, or has its flushes fail, for some seconds.
func (m *mixed) troubleDisks() {
	d := &m.disks
	if d.rng == nil || !m.slow || d.hadTroubleSince(time.Now()) || d.rng.IntN(12) != 0 {
		return
	}
	r, lasts := pick(d.rng, m.routers), time.Duration(1+d.rng.IntN(50))*100*time.Millisecond
	id, disk := r.ID, r.Disk()
	d.troubles = append(d.troubles, &period{time.Now(), time.Now().Add(lasts)})
	m.coverage["troubles of disks"]++
	if d.rng.IntN(2) == 0 {
		m.logf("the disk of %s is full for %v", id, lasts)
		disk.SetCapacity(1)
		time.AfterFunc(lasts, func() { disk.SetCapacity(0) })
		return
	}
	m.logf("the disk of %s fails for %v", id, lasts)
	disk.Before(func(op string) error {
		if op == "flush" {
			return errors.New("input/output error")
		}
		return nil
	})
	time.AfterFunc(lasts, func() { disk.Before(nil) })
}

// mayBeUnstored reports whether a job of a stored queue was not accepted for a good reason: its router has ended, or its transaction
// was rolled back or met an outage, or it was being written as it arrived when the disk failed.
func (c *crew) mayBeUnstored(job *message) bool {
	switch {
	case !c.isStored, job.outcome == messaging.StateAccepted:
		return false
	case !slices.Contains(c.m.live, job.sender.conn.router), slices.Contains(c.rolledBack, job):
		return true
	case slices.Contains(c.committed, job):
		return c.m.disrupted(job.sentAt, job.sentAt.Add(transactionPatience))
	}
	isRefused := job.sender.presettled || !job.sender.open() || bytes.Contains(job.outcomeRaw, []byte("cannot be stored"))
	return job.size > int(defaultLimits.UnboundBytes) && isRefused && c.m.disks.hadTroubleSince(job.sentAt)
}

func (c *crew) submitInTransaction() {
	n, rollback := 1+c.rng.IntN(4), c.rng.IntN(4) == 0
	s := c.connect(c.anywhere())
	c.m.logf("%s at %s sends %d jobs to %s in a transaction, rollback %t", s.conn.name, s.conn.router.ID, n, c.address, rollback)
	t := traits{target: c.address, durable: true}
	if c.hasGroups {
		t.group = "a"
	}
	jobs := c.ledger.sendInTransaction(s, pick(c.rng, []string{c.address, ""}), t.template(100, true), n, rollback)
	if rollback {
		c.rolledBack = append(c.rolledBack, jobs...)
	} else {
		c.committed = append(c.committed, jobs...)
	}
}

// checkStored checks the transactions of a stored queue, and counts the jobs that have outlived their router.
func (c *crew) checkStored() {
	for _, job := range c.rolledBack {
		if len(job.receivers) > 0 {
			c.m.violation("received without a commit", "%s: %v", c.address, job)
		}
	}
	for _, job := range c.ledger.messages {
		if job.outcome != messaging.StateAccepted {
			continue
		}
		c.m.coverage["stored jobs"]++
		if at, ok := c.m.restartedAt[job.sender.conn.router]; ok && job.receivedAt.After(at) {
			c.m.coverage["stored jobs delivered after a restart of their router"]++
		}
	}
}

// checkDisks wants the spools empty once all jobs are done, and their counters to add up.
func (m *mixed) checkDisks() {
	if !m.stored {
		return
	}
	for _, r := range m.live {
		isEmpty := func() bool { return len(r.Disk().Files()) == 0 }
		for deadline := time.Now().Add(2 * timeout); !isEmpty() && time.Now().Before(deadline); {
			m.sleep(time.Second)
		}
		m.unlocked(func() {
			if st := r.Inside().Spool.Status(); !isEmpty() || st.Bytes != 0 || st.Stored != st.Done+st.DeadLetters {
				m.Errorf("the spool of %s is not empty, or has lost jobs: %+v\n%s", r.ID, st, m.routerStatus())
			}
		})
	}
}
