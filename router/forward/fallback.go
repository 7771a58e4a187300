package forward

import (
	"sync/atomic"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// Fallback. An address may have a twin, in a phase of its own, whose receivers get what nobody
// else takes: what comes while the address has no destination, and what waits there when the
// last one leaves. If it is the twin that loses its last one, what waits goes to the address
// again. So senders have credit as long as either has a destination. They belong to both.
//
// An address never calls its twin under its lock.

// mostMoves is how often a message goes from an address to its twin, or back. More would mean
// that the destinations of both come and go at the same time.
const mostMoves = 4

// twin is what ties an address to the other one.
type twin struct {
	fallback *Address                // of an address that has one; constant
	primary  atomic.Pointer[Address] // of a fallback; nil while nobody uses that
}

// SetFallback makes f the twin of a, which is not in use yet.
func (a *Address) SetFallback(f *Address) {
	a.twin.fallback = f
	f.twin.primary.Store(a)
}

// Detach tells a twin that the address is no more.
func (a *Address) Detach() {
	if f := a.twin.fallback; f != nil {
		f.twin.primary.CompareAndSwap(a, nil)
	}
}

// Takes tells whether the address or its fallback has a destination.
func (a *Address) Takes() bool {
	return a.Gate() != links.GateClosed || a.twin.fallback != nil && a.twin.fallback.Gate() != links.GateClosed
}

// HasFallback tells whether the address has a twin.
func (a *Address) HasFallback() bool { return a.twin.fallback != nil }

// Twin is the key of the twin; empty for an address that has none.
func (a *Address) Twin() string {
	switch {
	case a.twin.fallback != nil:
		return a.twin.fallback.Key
	case a.phase() == address.PhaseFallback:
		return string([]byte{a.Key[0], address.PhaseDefault}) + a.Key[2:]
	}
	return ""
}

// fallsBack is the twin that gives credit to a link, too; nil if none does. What a fallback
// destination gives back does not go there again. An edge router has a link from the network
// for each of both, and only as long as somebody receives from it.
func (a *Address) fallsBack(r *links.Receiver) *Address {
	if a.twin.fallback == nil || r.Info().Back || r.Peer().ByNeed {
		return nil
	}
	return a.twin.fallback
}

// otherwise is where a message goes that has no destination here; nil for nowhere. What another
// sluice router has sent here by name goes back to that router, which knows better.
func (a *Address) otherwise(d *links.Delivery) *Address {
	to := a.twin.fallback
	if to == nil {
		to = a.twin.primary.Load()
	} else if d.From().Info().Back {
		return nil
	}
	if to == nil || to.Gate() == links.GateClosed {
		return nil
	}
	if d.Here || d.Forked() || a.goesBack(d) || d.Moves() >= mostMoves {
		return nil
	}
	return to
}

// markForked keeps a message that gets several destinations from the twin, at all routers. Each that loses
// its receivers would pass it on otherwise.
func (a *Address) markForked(d *links.Delivery) {
	if a.HasFallback() && d.Shares() == 0 {
		d.MarkForked()
	}
}

// goesBack tells whether a message returns over its edge connection rather than go to the twin: the
// address may have receivers at the other end.
func (a *Address) goesBack(d *links.Delivery) bool {
	if !d.Returnable() {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return d.From().Peer().ByNeed || a.sides.on[d.Side] > 0
}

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
			up.sendUpLater(a, d, by)
		case to.multicast != nil && by != d.From().Conn():
			sender := d.From().Conn()
			sender.Post(transport.Post{To: &stray{a, d}})
			links.Kick(sender)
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

// A stray is a message that is rerouted to a multicast address under the lock of its sender's connection,
// which the copies of a stream need. The others go that way too, for their order.
type stray struct {
	at *Address
	d  *links.Delivery
}

// HandlePost implements transport.PostHandler.
func (s *stray) HandlePost(*transport.Post) {
	why, is := useless(s.d, s.d.From().Conn())
	if !is {
		why = causeNoReceiver
	}
	s.at.drop(newEntry(s.d), why, s.d.From().Conn())
}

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
		a.Stats.undelivered(d, d.Left(), &a.Stats.DroppedNoDestination)
		d.DropBy(by, d.Undelivered())
	}
}

// moved counts n messages that go on to another address.
func (s *Stats) moved(to *Address, n int) {
	if to.phase() == address.PhaseFallback {
		s.ToFallback.Add(uint64(n))
	}
}

// adopt has the address count a link that sends to the other one among its senders, and
// abandon ends that.
func (a *Address) adopt(r *links.Receiver) {
	a.mu.Lock()
	had := a.senders.public > 0
	a.senders.join(r, false)
	a.hooks.tell(a.hooks.Senders, a, had, a.senders.public > 0)
	a.activateIfWaiting()
	a.mu.Unlock()
}

func (a *Address) abandon(r *links.Receiver) {
	a.senderLeft(r)
	a.mu.Lock()
	had := a.senders.public > 0
	if a.senders.leave(r) {
		a.hooks.tell(a.hooks.Senders, a, had, a.senders.public > 0)
	}
	a.mu.Unlock()
}
