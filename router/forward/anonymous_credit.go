package forward

import (
	"slices"

	"sluice/amqp"
	"sluice/links"
	"sluice/router/forward/leftover"
)

// This file decides whether an anonymous incoming link gets credit. Normally it does, regardless of the state of individual
// addresses. The exception is a link that attaches while earlier links of the same user have left too many undelivered
// messages behind (package leftover). Such a link is limited until these messages have drained: it gets little credit, and
// gets more only while its messages are being delivered. It can therefore still reach healthy addresses, but adds little to
// a blocked address. The decision is called the link's credit gate (links.Gate). Once that has been open, it stays open.

// anonymousCredit is the state of that limit for one link. It is guarded by the lock of the link's connection.
type anonymousCredit struct {
	recounted bool // the user's account has been brought up to date, which is done once for each link
	leftover.Sender
}

// limitedBacklog is the number of undelivered bytes at which a limited link gets no more credit. It replaces the watermarks
// of an address where this router has none: behind the uplink, and before a message has been routed.
const limitedBacklog = 32 << 10

// GateFor implements links.Forwarder.
func (n *Anonymous) GateFor(r *links.Receiver) links.Gate {
	gate, _ := n.ExplainGate(r)
	return gate
}

// ExplainGate implements links.Forwarder.
func (n *Anonymous) ExplainGate(r *links.Receiver) (links.Gate, links.WaitReason) {
	c := &n.credit
	if !c.recounted {
		c.recounted = true
		n.User.Recount()
	}
	if c.Admitted() {
		return links.GateOpen, ""
	}
	gate := links.GateLimited
	switch {
	case !n.User.Wait(r):
		gate = links.GateOpen
	case n.backedUp(r), leftover.Exhausted(n.User, r.Conn().Holder().Pool()):
		gate = links.GateFull
	}
	gate = c.Gate(r, n.User, gate, false)
	if gate == links.GateOpen {
		return gate, ""
	}
	return gate, waitDepartedSenders
}

// rejectWaitingJobs rejects the messages of a batch if a is a work queue at which they would have to wait, because it has no
// worker or already has waiting jobs. It returns the messages that remain. Pre-settled jobs always remain, since their
// sender would not learn of the rejection. So do the jobs of a queue with AcceptQueued, whose senders are only slowed, and
// those of a stored queue that has room.
func (n *Anonymous) rejectWaitingJobs(a *Address, r *links.Receiver, batch []*links.Delivery) []*links.Delivery {
	noWorker := a.Gate() == links.GateClosed && a.hooks().Beyond == nil // an edge router may not know of remote workers yet
	t := a.Control().Treatment()
	if mayPass := !t.AwaitsWorkers() || t.AcceptsOnArrival() || (!noWorker && a.Measure().Waiting == 0); mayPass && !t.spoolFull {
		return batch
	}
	refusal := amqp.Errorf(amqp.CondResourceLimitExceeded,
		"the job would have to wait, and unfinished jobs already fill the router's memory; start their workers, or raise memoryLimit")
	return slices.DeleteFunc(links.SplitRuns(batch), func(d *links.Delivery) bool {
		if d.Presettled() {
			return false
		}
		n.refuse(r, []*links.Delivery{d}, refusal)
		return true
	})
}

// onlyQueue identifies the address to which the link has sent all its messages. It returns the zero value if there is no
// such single address, or if that address may pass messages on to others.
func (n *Anonymous) onlyQueue() leftover.Queue {
	if n.first == nil || n.first.resolves() {
		return leftover.Queue{}
	}
	return leftover.Queue{Key: n.first.Key, Gate: n.first.Gate}
}

// backedUp reports whether further messages of a limited link would probably have to wait: an address that the link has sent
// to is still full, the link has limitedBacklog bytes undelivered, or its route to the interior router is congested.
func (n *Anonymous) backedUp(r *links.Receiver) bool {
	for a := range n.full {
		if a.full() {
			return true
		}
	}
	if r.Undelivered() >= limitedBacklog {
		return true
	}
	if n.Uplink == nil {
		return false
	}
	own := n.Uplink.Address()
	return own != nil && slices.ContainsFunc(own.destinations(), func(dest *Destination) bool {
		return dest.Throttled() || dest.Streams() > 0 || dest.Outgoing() >= limitedBacklog
	})
}
