package admission

import (
	"time"

	"sluice/amqp"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/leftover"
)

// leftovers returns the account that is charged for the messages and queues that the peer's user leaves behind.
func (c *Connection) leftovers() leftover.Account {
	return c.router.leftovers.Account(string(c.Tenant), c.User)
}

// A jobSender is the state of an incoming link whose messages may stay in a work queue after the link has ended.
type jobSender struct {
	leftover.Sender
	to *forward.Address
}

// newJobSender returns nil unless to is a work queue or may lead to one.
func newJobSender(to *forward.Address) *jobSender {
	if !to.Spreads() && !to.Control().Treatment().WorkQueue {
		return nil
	}
	return &jobSender{to: to}
}

// JobOwners calls f for each user whose new senders are held back, because the user's earlier senders have left too many
// jobs behind.
func (rt *Router) JobOwners(f func(tenant, user string, bytes int64)) {
	for _, o := range rt.leftovers.JobOwners(rt.Table.Memory()) {
		f(o.Tenant, o.User, o.Bytes)
	}
}

// makeQueue creates a work queue that no link uses, and charges it to user, which may be the zero value.
func (rt *Router) makeQueue(name address.Address, user leftover.Account) (*forward.Address, *amqp.Error) {
	if refusal := user.AdmitQueue(rt.Table.Memory()); refusal != nil {
		return nil, refusal
	}
	a := rt.Table.WorkQueue(name)
	user.ChargeQueue(&madeQueue{a, user, time.Now()}, true)
	return a, nil
}

// heirQueue implements forward.Anonymous.HeirQueue. The queues that it creates are bounded by memory, and charged to no user.
func (rt *Router) heirQueue(to []byte, phase byte) *forward.Address {
	if isHidden(to) {
		if a, _ := rt.lookup(to, phase); a != nil && (a.Lasting().Exists || a.IsUpstreamFeed()) {
			return a
		}
		return nil
	}
	a, refusal := rt.open(to, phase)
	if a != nil || refusal != nil {
		return a
	}
	name := address.Parse(string(to), rt.Identity).WithPhase(phase)
	if name.Class == address.Mobile && rt.Treatment(name).WorkQueue && forward.HasRoomForHandover(rt.Table.Memory(), false) {
		a = rt.Table.WorkQueue(name)
	}
	return a
}

// HeirQueue returns forward.Anonymous.HeirQueue for the edge router that attaches the link.
func (r *Request) HeirQueue() func(to []byte, phase byte) *forward.Address {
	return r.conn.router.heirQueue
}

// A madeQueue implements leftover.Backlog.
type madeQueue struct {
	address *forward.Address
	user    leftover.Account
	made    time.Time
}

func (q *madeQueue) Recount() {
	hasJobs := time.Since(q.made) < time.Second || q.address.Measure().Waiting > 0 // the first job may not be queued yet
	q.user.ChargeQueue(q, hasJobs && q.address.Gate() == links.GateClosed)
}
