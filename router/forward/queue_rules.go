package forward

import (
	"time"

	"sluice/links"
	"sluice/links/settle"
	"sluice/router/address/deadletter"
	"sluice/router/forward/rules"
)

// This file describes an address, its messages and its destinations to package rules, which decides what each kind of address
// does with each kind of sender. Other files call the functions here, or the methods of rules.Settings.

// These limit the sent messages that an address keeps for a retry, where the credit of their senders does not limit them.
const (
	maxKeptBytes    = 64 << 20 // for each address
	maxKeptMessages = 1 << 15  // for each destination
)

// kind returns the settings and the current state of the address, in the form that package rules needs.
func (a lockedAddress) kind() rules.Address {
	k := rules.Address{Settings: &a.Settings}
	k.HasJobs = a.workers != nil && (a.workers.lingers || a.workers.wasQueue)
	k.Diverts = a.multicasts() || a.twin.Load() != nil || (a.resolves() && (a.Spreads() || a.implicit().hasSubscribers()))
	switch n := a.named(); {
	case a.topic == nil:
	case n == nil:
		k.Subscription = rules.Unnamed
	case n.life.IsDeclared():
		k.Subscription = rules.Declared
	case n.life.IsDurable():
		k.Subscription = rules.Durable
	default:
		k.Subscription = rules.Shared
	}
	return k
}

// isSubscribed reports whether the address is that of a named subscription which exists now.
func (a lockedAddress) isSubscribed() bool { return a.named().exists() }

// rulesFor returns the rules of the address for the sender of d.
func (a lockedAddress) rulesFor(d *links.Delivery) rules.Rules {
	job := d.Job()
	from := rules.Origin{Peer: kindOfPeer(d.From().Peer()), Event: a.answersFor(d), Accepted: job.WasAccepted(), DeadLetter: job.IsDeadLetter()}
	return rules.Rules{Address: a.kind(), From: from}
}

func kindOfPeer(p *links.Peer) rules.Peer {
	switch {
	case p.Broker:
		return rules.Broker
	case p.Router:
		return rules.Router
	case p.Private:
		return rules.Service
	case p.Spool:
		return rules.Disk
	}
	return rules.Client
}

func isClient(p *links.Peer) bool { return kindOfPeer(p) == rules.Client }

// answersFor reports whether the address is a named subscription that alone is responsible for d: if it dropped d, no other router
// would send d to it again. It needs no lock.
func (a *Address) answersFor(d *links.Delivery) bool {
	return a.named() != nil && (d.IsShared() || d.Job().WasAccepted() || (d.Shares() > 0 && !d.FromInterior()))
}

// keep returns the events for which d is kept after it has been sent to dest.
func (anycast) keep(a lockedAddress, dest *Destination, d *links.Delivery) settle.Keep {
	r := a.rulesFor(d)
	return a.keepBy(&r, dest, d)
}

// keepBy returns the events for which d is kept after it has been sent to dest, according to the rules r. A caller that divides a batch
// among several destinations passes the same rules for each.
func (a lockedAddress) keepBy(r *rules.Rules, dest *Destination, d *links.Delivery) settle.Keep {
	m := rules.Attempt{
		Presettled: d.Presettled(), Complete: d.Complete(), Crowded: dest.Load() >= maxKeptMessages,
		Transacted: dest.KeepsForRollback(d), Prefetches: dest.Prefetches(d), MayReturn: dest.leadsToRouter() && a.keepsForReturn(dest, d),
	}
	if r.Holds() && !m.Presettled { // otherwise these facts do not matter, and they are costly
		m.Protectable = (dest.partner != nil || dest.NoticesDeparture()) && !d.Disowned() && a.isDirect(d)
		m.SpareMemory = m.Protectable && dest.AffordsKeeping(d, a.HighBytes)
	}
	return r.Keep(m)
}

// keepsForReturn reports whether d is kept in case dest, which leads to a router, gives it back. The limits above apply only to
// messages that await a broker or go over an edge connection.
func (a lockedAddress) keepsForReturn(dest *Destination, d *links.Delivery) bool {
	hasRoom := a.retained.Load() < maxKeptBytes
	switch {
	case dest.partner != nil, d.AwaitsBroker() && d.Complete() && hasRoom:
		return true
	case dest.isRemote():
		return d.Settled() && d.Complete()
	}
	// A streamed multicast that was fetched back from another router is in memory already, and may have to come back once more.
	recalled := d.NeedsPlace() && !d.AwaitsOrder()
	return dest.Link().Reports() && ((hasRoom && dest.Load() < maxKeptMessages) || recalled)
}

// leadsToRouter reports whether the destination is a next hop, or a link of an edge connection.
func (s *Destination) leadsToRouter() bool { return s.isRemote() || s.side != nil }

// waitsWithoutReceiver reports whether d stays queued although it has no destination.
func (a lockedAddress) waitsWithoutReceiver(d *links.Delivery) bool {
	r, link := a.rulesFor(d), a.remote.sourceOf(d.Provenance)
	wait := r.Wait(rules.Unroutable{
		Subscribed:   a.isSubscribed(),
		Loose:        a.named().isLoose(),
		Unwanted:     d.Audience == noReceivers,
		Undecided:    a.isUndecidable(d),
		AwaitsUplink: r.From.Event && a.awaitsUplinkLink(),
		Held:         a.holds(d),
		Settled:      d.Settled(),
		Stored:       link != nil && link.Stored,
		FromEdge:     link != nil && !d.FromInterior(),
		Stopping:     a.hooks().Active.isStopping(),
	})
	switch wait {
	case rules.WaitForSuccessor:
		return a.awaitsSuccession()
	case rules.WaitUnlessSentBack:
		return !a.sendsBack(link, d.Side) || a.awaitsSuccession()
	}
	return wait == rules.WaitForReceiver
}

// retryPeriod returns for how long d is retried if it keeps failing.
func (a lockedAddress) retryPeriod(d *links.Delivery) time.Duration {
	return a.rulesFor(d).RetryPeriod(rules.Retried{Unattended: d.Job().IsUnattended(), ForBroker: a.Ingress != a.Egress})
}

// endIfUnprocessed returns what becomes of d if it is never processed.
func (a lockedAddress) endIfUnprocessed(d *links.Delivery) rules.End {
	return a.End(rules.Failure{OwnJob: d.Job().IsOwn(), Aborted: d.Aborted(), Looping: d.Moves() >= deadletter.MaxChain})
}

// WantsBack implements links.Destination. It takes the lock of the address.
func (s *Destination) WantsBack(d *links.Delivery) bool {
	a := s.address.lock()
	defer a.release()
	return a.endIfUnprocessed(d) != rules.EndWithOutcome
}
