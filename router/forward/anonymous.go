package forward

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
)

// Anonymous forwards the messages of an anonymous terminus, each to the address
// in its properties (the anonymous terminus of the addressing extension).
type Anonymous struct {
	// Lookup finds the address with this name and phase, or says why there is
	// none. Nil and nil means that nobody is there.
	Lookup func(to []byte, phase byte) (*Address, *amqp.Error)
	// Stream says that the link is for messages that are not complete.
	Stream bool
	// Inspect, if not nil, completes what a link from another router says about a
	// message, and tells what becomes of it.
	Inspect func(d *links.Delivery) Verdict
	// Again, if not nil, tells whether a message for all receivers of its address
	// has come on another path already, or will.
	Again func(d *links.Delivery) bool
	// Stats counts what no address counts.
	Stats *Stats

	last    *Address // that a client's message went to
	several bool     // they go to more than one
}

// A Verdict is what becomes of a message that has come from another router.
type Verdict uint8

const (
	// GoesOn has the message forwarded.
	GoesOn Verdict = iota
	// Astray has it released: it goes in circles, or nobody may send it.
	Astray
	// Taken has it accepted: it was for this router itself.
	Taken
)

// Forward implements links.Forwarder.
func (n *Anonymous) Forward(r *links.Receiver, batch []*links.Delivery) {
	if n.Inspect != nil {
		all := batch
		batch = all[:0]
		for _, d := range all {
			if n.carryOut(n.Inspect(d), r, d) {
				batch = append(batch, d)
			}
		}
	}
	var groups *grouping // routers send their messages grouped already
	if len(batch) >= minGrouped && !r.Peer().Router {
		groups = groupingPool.Get().(*grouping)
	}
	var topics *publisher
	for len(batch) > 0 {
		first := batch[0]
		k := 1
		for k < len(batch) && sameTarget(batch[k], first) {
			k++
		}
		same := batch[:k]
		batch = batch[k:]
		if g := groups.find(first); g != nil {
			g.add(same)
			continue
		}
		a, refusal := n.Lookup(first.To(), first.Phase())
		switch {
		case a == nil:
			n.refuse(r, same, refusal)
		case a.isTopic() && !a.Spreads():
			if topics == nil {
				topics = newPublisher(r)
			}
			same = n.admit(a, r, same)
			a.countIngress(r, same, false)
			topics.publish(a, same)
		case groups == nil || a.spread.by.Load() != nil: // bindings may lead to any of the other addresses
			topics.flush()
			groups.flush(n, r)
			n.forwardTo(a, r, same)
		default:
			groups.begin(a, first).add(same)
		}
	}
	topics.close()
	if groups != nil {
		groups.flush(n, r)
		groupingPool.Put(groups)
	}
}

// sameTarget reports whether two messages name their address in the same way.
func sameTarget(d, e *links.Delivery) bool {
	return string(d.To()) == string(e.To()) && d.Phase() == e.Phase()
}

// forwardTo gives messages to their address.
func (n *Anonymous) forwardTo(a *Address, r *links.Receiver, batch []*links.Delivery) {
	a.Forward(r, n.admit(a, r, batch))
}

// admit prepares messages for their address, and returns those that go there.
func (n *Anonymous) admit(a *Address, r *links.Receiver, batch []*links.Delivery) []*links.Delivery {
	if n.Again != nil && a.Distribution == Multicast {
		batch = slices.DeleteFunc(batch, func(d *links.Delivery) bool { return n.Again(d) && !n.carryOut(Astray, r, d) })
	}
	// What passes by on its way to another router keeps its phase for that.
	if a.Key[0] == byte(address.Mobile) {
		for _, d := range batch {
			if p := a.phase(); p != d.Phase() {
				d.Readdress(p)
			}
		}
	}
	if s := a.subscriber(); n.Stream && s != nil && len(batch) > 0 {
		if d := batch[len(batch)-1]; d.Upload().Active() && d.Topic() != "" {
			a.topic.setStallTimeout(d.Upload(), s.spec.Tenant+d.Topic())
		}
	}
	if !r.Peer().Router {
		n.several = n.several || n.last != nil && n.last != a
		n.last = a
		if a.replies != nil {
			batch = a.replies.count(links.Singly(batch), n.several, r.Conn())
		}
	}
	if p := r.Peer(); p.Side != nil && p.Router && !p.Private && !a.isTopic() { // edge routers count all topics themselves
		a.countViaEdge(r, batch, n.Stream || !p.MeshCredit)
	}
	return batch
}

// refuse ends messages for which there is no address.
func (n *Anonymous) refuse(r *links.Receiver, batch []*links.Delivery, refusal *amqp.Error) {
	state := messaging.Released
	if refusal != nil {
		state = messaging.Rejected(refusal)
	}
	for _, d := range batch {
		n.Stats.undelivered(d, d.Len(), &n.Stats.DroppedNoDestination)
		r.Drop(d, state)
	}
}

// carryOut ends the way of a message that does not go on.
func (n *Anonymous) carryOut(v Verdict, r *links.Receiver, d *links.Delivery) (goesOn bool) {
	switch v {
	case Astray:
		n.Stats.undelivered(d, d.Len(), &n.Stats.DroppedAstray)
		r.Drop(d, messaging.Released)
	case Taken:
		r.Drop(d, messaging.Accepted)
	}
	return v == GoesOn
}

// Join implements links.Forwarder.
func (n *Anonymous) Join(r *links.Receiver) {
	// What an edge router names is subject to its policy and tenant, which probes know nothing of.
	if p := r.Peer(); p.Believe == links.BelieveAll {
		r.PassProbesTo(n)
	}
}

// Leave implements links.Forwarder.
func (n *Anonymous) Leave(r *links.Receiver) { n.Stats.inherit(r) }

// GateFor implements links.Forwarder: credit is granted whatever single addresses
// can take; a message for one without a destination is released.
func (n *Anonymous) GateFor(*links.Receiver) links.Gate { return links.GateOpen }

// NeedsTo implements links.Forwarder.
func (n *Anonymous) NeedsTo() bool { return true }

// Gathers implements links.Forwarder.
func (n *Anonymous) Gathers() bool { return !n.Stream }

// Need implements links.Forwarder.
func (n *Anonymous) Need(*links.Receiver) int64 { return 1 << 31 }
