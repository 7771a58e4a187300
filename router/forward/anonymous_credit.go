package forward

import (
	"slices"

	"sluice/amqp"
	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
)

// An anonymous link has credit whatever single addresses can take, unless it attaches while its user has left too much
// behind (package leftover). Such a link is limited until the leftovers have drained. It gets little credit, and more
// only while its messages get through, so it reaches healthy addresses and adds little to a blocked one.

// anonymousCredit is the state of that limit.
type anonymousCredit struct {
	recounted bool // the user's account was brought up to date for this link
	leftover.Sender
}

// limitedBacklog is how many bytes a limited link may have undelivered and still get credit. It stands in for the
// marks where this router has none: beyond an uplink, and before a message is routed.
const limitedBacklog = 32 << 10

// GateFor implements links.Forwarder.
func (n *Anonymous) GateFor(r *links.Receiver) links.Gate {
	gate, _ := n.ExplainGate(r)
	return gate
}

// ExplainGate implements links.GateExplainer.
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

// rejectWaitingJobs returns the rest of the batch. That includes pre-settled jobs, whose sender would not hear of it.
func (n *Anonymous) rejectWaitingJobs(a *Address, r *links.Receiver, batch []*links.Delivery) []*links.Delivery {
	noWorker := a.Gate() == links.GateClosed && a.hooks.Beyond == nil // an edge router may not know yet
	if !a.Control().Treatment().WorkQueue || !noWorker && a.Measure().Waiting == 0 {
		return batch
	}
	refusal := amqp.Errorf(amqp.CondResourceLimitExceeded,
		"the job would have to wait, and unfinished jobs already fill the router's memory; start their workers, or raise memoryLimit")
	return slices.DeleteFunc(links.Singly(batch), func(d *links.Delivery) bool {
		if d.Presettled() {
			return false
		}
		n.refuse(r, []*links.Delivery{d}, refusal)
		return true
	})
}

func (n *Anonymous) onlyQueue() leftover.Queue {
	if n.first == nil || n.first.resolves() {
		return leftover.Queue{}
	}
	return leftover.Queue{Key: n.first.Key, Gate: n.first.Gate}
}

// backedUp reports whether more messages of a limited link would probably wait.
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
	return own != nil && slices.ContainsFunc(own.destinations(), func(s *Destination) bool {
		return s.Throttled() || s.Streams() > 0 || s.Outgoing() >= limitedBacklog
	})
}
