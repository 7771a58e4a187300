package leftover

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// Jobs (work-queue messages) outlast both their sender and their worker, and there may be any number of queues, so no
// watermark of an address bounds them. A link that has ended stays charged with its jobs until they end, wherever they wait
// or are kept.

const (
	// The approximate memory of an ended link, and of its connection, that its jobs keep alive.
	endedLinkBytes  = 1 << 10
	connectionBytes = 7 << 10
	// recountPause is how long a recount stays valid for each link that it has counted, so that recounts take little of the
	// CPU time.
	recountPause = 10 * time.Microsecond
)

// A jobSum is the memory of the jobs in one scope.
type jobSum struct {
	links    int
	bytes    int64
	largest  int64 // the bytes of the largest sum of the next narrower scope
	excess   int64 // the bytes that count against the allowance
	atWorker bool  // a link to this queue has used the exemption for queues with a worker (count)
}

// weight returns the bytes of the sum, counting its largest part as at most a quarter of the watermark, so that this part
// alone does not stop the others. The receiver may be nil.
func (s *jobSum) weight(mark int64) int64 {
	if s == nil {
		return 0
	}
	return s.bytes - s.largest + min(s.largest, mark/4)
}

func (s *jobSum) exceeds(allowance int64) bool { return s != nil && s.excess >= allowance }

// A Queue is the address that has received all messages of a link. The zero value means that they went to several
// addresses.
type Queue struct {
	Key  string
	Gate func() links.Gate // takes no lock
}

// A jobLink is a link that has ended with jobs.
type jobLink struct {
	link      *links.Receiver
	queue     Queue
	meanBytes int64     // of its messages
	excess    bool      // it ended beyond the watermark, so its jobs count against the allowance
	sums      []*jobSum // each is a part of the next
}

// count adds the memory of the link's jobs to its sums. If the link has neither jobs nor undelivered messages left, it adds
// nothing and returns true.
func (c *jobCharges) count(l jobLink) (done bool) {
	unrouted := l.link.Undelivered() > 0 // read first, since pending messages become jobs later
	jobs := l.link.Jobs()
	if jobs == 0 && !unrouted {
		return true
	}
	bytes := min(jobs*l.meanBytes, l.link.Conn().Holder().Held()) + jobs*DeliveryBytes
	if jobs > 0 {
		bytes += endedLinkBytes
		if conn := l.link.Conn(); !c.counted[conn] {
			c.counted[conn] = true
			bytes += connectionBytes
		}
	}
	// For each queue with a worker, one link spends no allowance unless memory is nearly full. Otherwise busy workers would
	// use the allowance up and could then not send.
	excess := l.excess
	if own := l.sums[0]; excess && !own.atWorker && l.queue.Gate != nil && l.queue.Gate() == links.GateOpen {
		own.atWorker, excess = true, nearlyFull(l.link.Conn().Holder().Pool())
	}
	var part int64
	for _, s := range l.sums {
		s.links++
		s.bytes += bytes
		if excess {
			s.excess += bytes
		}
		s.largest = max(s.largest, part)
		part = s.bytes
	}
	return false
}

// jobCharges is the part of a Ledger that counts jobs. It is guarded by Ledger.mu.
type jobCharges struct {
	links     []jobLink
	sums      map[Account]*jobSum
	counted   map[*transport.Conn]bool // connections whose memory the sums already include
	goodUntil int64                    // the latest recount is valid until then, by clock.Now
}

func (c *jobCharges) add(r *links.Receiver, user Account, queue Queue, excess bool) {
	if c.sums == nil {
		c.sums, c.counted = make(map[Account]*jobSum), make(map[*transport.Conn]bool)
	}
	l := jobLink{link: r, queue: queue, excess: excess, meanBytes: int64(r.Counters.Bytes / max(r.Counters.Deliveries, 1))}
	keys := []Account{user.within(targetJobs, r.Info().Key), user.within(userJobs, ""), user.within(tenantJobs, "")}
	if r.Anonymous() && queue.Key != "" {
		keys = slices.Insert(keys, 0, user.within(queueJobs, queue.Key))
	}
	for _, key := range keys {
		if c.sums[key] == nil {
			c.sums[key] = new(jobSum)
		}
		l.sums = append(l.sums, c.sums[key])
	}
	c.count(l)
	c.links = append(c.links, l)
}

// recount recomputes all sums, and forgets the links whose jobs have ended.
func (c *jobCharges) recount() {
	for _, s := range c.sums {
		*s = jobSum{}
	}
	clear(c.counted)
	c.links = slices.DeleteFunc(c.links, c.count)
	maps.DeleteFunc(c.sums, func(_ Account, s *jobSum) bool { return s.links == 0 })
	c.goodUntil = clock.Now() + int64(len(c.links))*int64(recountPause)
	if len(c.links) == 0 {
		*c = jobCharges{} // a map does not shrink
	}
}

// gate returns the credit gate for a new link while memory is scarce. The watermark falls with the available memory, so the
// heaviest user stops first, and leaves a quarter of that memory to the others.
func (c *jobCharges) gate(user Account, target string, memory *buffers.Pool) links.Gate {
	mark := max(3*memory.Available(), MinHighBytes)
	if memory.Limit() == 0 {
		mark = 2 * defaultMemory // links are limited from half of the watermark
	}
	atTarget, lastResort := c.sums[user.within(targetJobs, target)], nearlyFull(memory)
	own := atTarget.weight(mark)
	if atTarget != nil && lastResort {
		own = atTarget.bytes
	}
	if target != "" { // an anonymous link may be for other addresses
		own = max(own, c.sums[user.within(userJobs, "")].weight(mark))
	}
	tenantFull := memory.Limit() != 0 && c.sums[user.within(tenantJobs, "")].weight(mark) >= 2*mark
	// Users outside tenants have nothing in common, so they stop together only as the last resort.
	together := user.key.tenant != "" || lastResort
	switch {
	case own >= mark, tenantFull && together:
		return links.GateFull
	case own >= mark/2, tenantFull:
		return links.GateLimited
	}
	return links.GateOpen
}

func nearlyFull(memory *buffers.Pool) bool {
	return memory.Limit() != 0 && memory.Free() < memory.Limit()/8
}

// limitsJobs reports whether jobs can currently hold back a link to target. Without a memory limit they hold back only
// anonymous links, which can create queues without any worker.
func limitsJobs(target string, memory *buffers.Pool) bool {
	if memory.Limit() == 0 {
		return target == ""
	}
	return Exhausted(Account{}, memory)
}

// A restraint says how strongly leftover jobs hold back a new link. Stopping all links at the watermark would stop workers
// that send, and then nothing would drain. So links may still send to targets where their messages get through, and the
// jobs that they leave anyway count against an allowance.
type restraint uint8

const (
	unrestrained restraint = iota
	slowed                 // the link gets limited credit
	beyondMark             // the link gets credit only while neither it nor its target has jobs
	rejecting              // half of the allowance is spent: jobs of anonymous links that would wait are rejected
	workersOnly            // the allowance is spent: only connections that hold an unsettled message get credit
	stopped                // the link gets no credit
)

// allowanceDivisor divides the memory limit to give a user's allowance. A tenant has twice as much.
const allowanceDivisor = 32

// workersFactor is how many times its allowance a user may spend on connections that hold an unsettled message.
const workersFactor = 3

func (a Account) restraint(r *links.Receiver) restraint {
	if !a.ownsJobs(r) {
		return unrestrained
	}
	target, memory := r.Info().Key, r.Conn().Holder().Pool()
	if !limitsJobs(target, memory) {
		return unrestrained
	}
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	c := &a.ledger.jobs
	if c.gate(a, target, memory) != links.GateOpen && clock.Now() >= c.goodUntil {
		c.recount()
	}
	return c.restraint(a, target, memory)
}

func (c *jobCharges) restraint(a Account, target string, memory *buffers.Pool) restraint {
	allowance := cmp.Or(memory.Limit(), 2*defaultMemory) / allowanceDivisor
	user, tenant := c.sums[a.within(userJobs, "")], c.sums[a.within(tenantJobs, "")]
	spent := func(bytes int64) bool { return user.exceeds(bytes) || tenant.exceeds(2*bytes) }
	switch gate := c.gate(a, target, memory); {
	case gate == links.GateOpen:
		return unrestrained
	case gate == links.GateLimited:
		return slowed
	case spent(workersFactor * allowance), spent(allowance) && nearlyFull(memory):
		return stopped
	case spent(allowance):
		return workersOnly
	case spent(allowance / 2):
		return rejecting
	}
	return beyondMark
}

// ownsJobs reports whether the jobs of r are charged to the user.
func (a Account) ownsJobs(r *links.Receiver) bool {
	p := r.Peer()
	return a.ledger != nil && r.Endpoint() != nil && !p.Private && !p.Router && !p.Broker
}

// A JobOwner is a user whose new links are held back because of leftover jobs.
type JobOwner struct {
	Tenant, User string
	Bytes        int64
}

// JobOwners returns the users whose new links are held back because of leftover jobs, in no particular order.
func (l *Ledger) JobOwners(memory *buffers.Pool) []JobOwner {
	l.mu.Lock()
	defer l.mu.Unlock()
	owners := make(map[JobOwner]bool)
	for a, s := range l.jobs.sums {
		k := a.key
		if k.scope != targetJobs || s.bytes == 0 || !limitsJobs(k.target, memory) {
			continue
		}
		if l.jobs.gate(a, k.target, memory) != links.GateOpen {
			owners[JobOwner{k.tenant, k.user, l.jobs.sums[a.within(userJobs, "")].bytes}] = true
		}
	}
	return slices.Collect(maps.Keys(owners))
}
