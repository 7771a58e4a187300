package forward

import "sluice/links"

// The reasons for which a forwarder withholds credit. A link can also run out of credit behind an open gate, because
// its messages cannot be routed yet. For that, pending.ReasonOf has the reason, such as "broker-away",
// "reconfiguration" or "filter-backlog".
const (
	waitNoReceiver       links.WaitReason = "no-receiver"
	waitPollGap          links.WaitReason = "poll-gap" // the only receiver is between two polls
	waitAddressFull      links.WaitReason = "address-full"
	waitMulticastFull    links.WaitReason = "multicast-full"
	waitSubscriptionFull links.WaitReason = "subscription-full" // see congested
	waitDownstreamFull   links.WaitReason = "downstream-full"   // a subscription, or the target of a binding
	waitDiscovery        links.WaitReason = "discovery"         // of the receivers beyond an uplink
	waitDepartedSenders  links.WaitReason = "departed-senders"  // they have left too much behind
)

// GateFor implements links.Forwarder. Links call ExplainGate instead, so a wrapper has to override both.
func (a *Address) GateFor(r *links.Receiver) links.Gate {
	gate, _ := a.ExplainGate(r)
	return gate
}

// ExplainGate implements links.GateExplainer. It decides whether a link to the address gets credit. A link that gets
// none is woken when it should ask again.
func (a *Address) ExplainGate(r *links.Receiver) (links.Gate, links.WaitReason) {
	gate := a.Gate()
	for gate == links.GateFull && !a.await(r) {
		gate = a.Gate()
	}
	full, client := gate == links.GateFull, !r.Peer().Router
	switch {
	case full && a.isWildcard():
		return links.GateClosed, waitSubscriptionFull
	case client && a.onlyVacancy():
		return links.GateClosed, waitPollGap
	case full:
		if reason := a.distributor().whenFull(a, r); reason != "" {
			return links.GateFull, reason
		}
	}
	switch {
	case client && a.discovering():
		return links.GateFull, waitDiscovery
	case a.feedsFull(r):
		return links.GateFull, waitDownstreamFull
	case gate != links.GateClosed && a.unroutedFull():
		return links.GateFull, waitDepartedSenders
	case gate != links.GateClosed, a.Welcomes(r.Info()):
		return links.GateOpen, ""
	}
	reason := waitNoReceiver
	if fallback := a.fallsBack(r); fallback != nil {
		gate, reason = fallback.ExplainGate(r)
	}
	if reason == waitNoReceiver && a.failsFast(r) {
		return links.GateOpen, ""
	}
	return gate, reason
}

// failsFast reports whether r gets credit without a receiver. Another router decides for its own clients, and a broker
// would only send the released messages again.
func (a *Address) failsFast(r *links.Receiver) bool {
	p := r.Peer()
	return !p.Router && !p.Broker && a.Control().Treatment().Release
}

// HasReceiver reports whether a message would find a receiver, or needs none, whatever credit its sender would get. A no
// is provisional while the only receiver is expected back, or an edge router has yet to hear from its interior router.
func (a *Address) HasReceiver() (has, provisional bool) {
	discovering := a.discovering() // read first, because it ends after the destination has come
	vacant := a.onlyVacancy()
	switch {
	case a.isTopic(), a.Spreads(), a.Gate() != links.GateClosed && !vacant:
		return true, false
	case a.hasFallback:
		has, provisional = a.fallback().HasReceiver()
	}
	return has, !has && (provisional || discovering || vacant)
}

// Gate is only the stored state: whether the address has a destination, and is below its marks. ExplainGate decides
// for a link.
func (a *Address) Gate() links.Gate { return links.Gate(a.senders.gate.Load()) }
