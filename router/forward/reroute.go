package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// Messages that have reached an address, and have no destination there.

// reroute is the resolver for messages that have no destination at the address. It gives them to the twin,
// sends them up from an edge router, or drops them, and returns what enqueue does. It is called under no lock of the address.
func (a *Address) reroute(batch []*links.Delivery, by *transport.Conn) (full *Address) {
	var twin *Address
	moved := batch[:0]
	for _, d := range batch {
		to, up := a.otherwise(d), a.terminusUp(d)
		if to != nil && up != nil && to.onlyRouters() {
			to = nil // the interior router knows whether the address itself has a receiver
		}
		switch {
		case d.Ordered: // its last receiver here has left
			d.Displace(by)
			a.again(d, by)
		case to == nil && up == nil:
			a.lose(d, by)
		case d.Left() < d.Len(): // the others of the run stay with those who have them
			for d.Left() > 0 {
				a.reroute([]*links.Delivery{d.Next(by)}, by)
			}
			d.Release()
		case to == nil:
			a.routeAgain(newEntry(d), by, func() { up.sendUpInstead(a, d) })
		case to.multicast != nil && by != d.From().Conn():
			// The copies of a stream are made under the sender's lock. Other messages go the same way, to keep their order.
			a.routeAgain(newEntry(d), by, func() { a.reroute([]*links.Delivery{d}, d.From().Conn()) })
		default:
			twin, moved = to, append(moved, d)
			d.Readdress(to.phase())
		}
	}
	if twin == nil {
		return nil
	}
	a.Stats.moved(twin, links.Messages(moved))
	a.mu.Lock()
	for _, d := range moved {
		d.MoveTo(twin)
	}
	a.mu.Unlock()
	return twin.enqueue(moved, by)
}

// routeAgain calls route under the lock of the sender's connection, which guards the resolvers. An entry that has
// expired or been aborted by then is dropped instead.
func (a *Address) routeAgain(e entry, by *transport.Conn, route func()) {
	sender := e.d.From().Conn()
	sender.Post(transport.Post{To: postFunc(func() {
		if why, is := useless(e.d, sender); is {
			a.drop(e, why, sender)
		} else {
			route()
		}
	})})
	if by != sender {
		links.Kick(sender)
	}
}

type postFunc func()

// HandlePost implements transport.PostHandler.
func (f postFunc) HandlePost(*transport.Post) { f() }

// lose drops a delivery, or a share, for which there is no destination anywhere.
func (a *Address) lose(d *links.Delivery, by *transport.Conn) {
	switch {
	case d.Shares() > 0:
		a.drop(newEntry(d), causeNoReceiver, by)
	case a.republish(newEntry(d), by):
	case d.Audience == nobody, a.isTopic() && a.strands(d), a.unwanted(d):
		a.dropUnmatched(d, by)
	case d.HandBack(by):
	default:
		a.countDropped(d, d.Left(), causeNoReceiver)
		a.Stats.undelivered(d, d.Left(), DropNoDestination)
		d.DropBy(by, d.Undelivered())
	}
}

// terminusUp returns the terminus that sends d up, now that the address has no destination for it; nil if none does. Multicasts and
// the results of resolvers have had their share sent up, and a message for a broker goes back to its link.
func (a *Address) terminusUp(d *links.Delivery) *Anonymous {
	if a.hooks.Beyond == nil || a.multicast != nil || a.resolves() || a.phase() == address.PhaseFallback {
		return nil
	}
	if d.Shares() > 0 || d.IsBranch() || d.Forked() || d.Audience != nil || d.Side != nil || d.AwaitsBroker() {
		return nil
	}
	if f, ok := d.From().Forwarder().(interface{ Terminus() *Anonymous }); ok && f.Terminus().Uplink != nil {
		return f.Terminus()
	}
	return nil
}

// sendUpInstead sends up a message whose last receiver at this edge router has left before the router has heard of
// remote ones (indirect.go). It takes the same way as the link's later messages.
func (n *Anonymous) sendUpInstead(a *Address, d *links.Delivery) {
	r, own := d.From(), n.Uplink.Address()
	if own == nil {
		a.lose(d, r.Conn())
		return
	}
	a.mu.Lock()
	d.MoveTo(nil)
	a.mu.Unlock()
	p := newDispatcher(r, n)
	n.passUp(p, a, own, []*links.Delivery{d}, false)
	p.close()
	if n.gone {
		n.chargeUser(r)
	}
}
