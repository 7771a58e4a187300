package forward

import (
	"slices"

	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
)

// An anonymous link has credit whatever single addresses can take, unless it attaches while its user has left too much
// behind (package leftover). Such a link is limited until the leftovers have drained. It gets little credit, and more
// only while its messages get through, so it reaches healthy addresses and adds little to a blocked one.

// anonymousCredit is the state of that limit.
type anonymousCredit struct {
	recounted bool // the user's account was brought up to date for this link
	unlimited bool
	retry     leftover.Retry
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
	c.unlimited = c.unlimited || !n.User.Wait(r)
	if c.unlimited {
		return links.GateOpen, ""
	}
	if !n.backedUp(r) && !leftover.Exhausted(n.User, r.Conn().Holder().Pool()) {
		c.retry.Stop()
		return links.GateLimited, waitDepartedSenders
	}
	c.retry.Start(r)
	return links.GateFull, waitDepartedSenders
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
