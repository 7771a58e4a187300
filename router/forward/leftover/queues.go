package leftover

import (
	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/buffers"
)

// An anonymous link can create a work queue with each message that it has credit for. Such a queue takes more memory than
// the link's connection is charged, and at an edge router also a link on the uplink. So the queue counts as a Backlog until
// it has a worker or no jobs.

const (
	// memoryPerQueue is how many bytes of a small memory limit allow a user one such queue.
	memoryPerQueue = 16 << 10
	// shortQueues is how many such queues a user may have while memory is short.
	shortQueues = 256
)

// queueAccounts returns the accounts that count the queues of the user and of the tenant. These accounts hold back no link.
func (a Account) queueAccounts() [2]Account {
	return [...]Account{a.within(userQueues, ""), a.within(tenantQueues, "")}
}

// ChargeQueue charges the user with a queue, or takes it off.
func (a Account) ChargeQueue(queue Backlog, charged bool) {
	share := 0.0
	if charged {
		share = 1
	}
	for _, each := range a.queueAccounts() {
		each.SetBacklog(queue, share, nil)
	}
}

// AdmitQueue returns nil if the user may make another queue. It is called under no lock of an address.
func (a Account) AdmitQueue(memory *buffers.Pool) *amqp.Error {
	limit := maxBacklogs
	if memory.Limit() != 0 {
		limit = int(min(maxBacklogs, memory.Limit()/memoryPerQueue))
	}
	if memory.Short() {
		limit = min(limit, shortQueues)
	}
	for _, each := range a.queueAccounts() {
		if each.hasBacklogs(limit) {
			return amqp.Errorf(amqp.CondResourceLimitExceeded,
				"jobs already wait at %d work queues without a worker; start their workers, or give the jobs a ttl", limit)
		}
		limit += limit / 4 // the tenant's limit is higher, so that one user leaves room for the others
	}
	return nil
}

// hasBacklogs reports whether the account has at least n backlogs. Before it reports true, it recounts them unless it has
// done so recently.
func (a Account) hasBacklogs(n int) (has bool) {
	stale := false
	a.with(func(u *user) {
		has = len(u.backlogs) >= n
		if now := clock.Now(); has && now >= u.goodUntil {
			stale = true
			u.goodUntil = now + int64(len(u.backlogs))*int64(recountPause)
		}
	})
	if stale {
		a.Recount()
		has = false
		a.with(func(u *user) { has = len(u.backlogs) >= n })
	}
	return has
}
