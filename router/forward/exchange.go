package forward

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/credit"
)

// An Exchange brings what addresses have to say to other routers there.
type Exchange interface {
	// Router is the sluice router with this number; nil if there is none.
	Router(number uint32) *credit.Router
	// Speaks tells that the address has something to say: Tell is called soon.
	Speaks(a *Address, by *transport.Conn)
	// Wake has Tick called at the time at, by clock.Now.
	Wake(a *Address, at int64)
}

// HearNeed handles what another router says of the messages that wait there.
func (a *Address) HearNeed(r *credit.Router, n credit.Need, by *transport.Conn) {
	a.mu.Lock()
	a.shares().lend(by).Need(now(by), r, n)
	a.share.deserted()
	a.match(by)
	a.unlock(by)
}

// HearGrant handles what another router says of its credit. If nobody receives from the
// address there, and there is no other place for it, what waits is lost.
func (a *Address) HearGrant(r *credit.Router, g credit.Grant, by *transport.Conn) {
	a.mu.Lock()
	if x := a.share; x != nil && x.demand != nil {
		switch {
		case g == credit.StreamingNotice():
			a.subscriber().hearStreaming(now(by))
		case g.Ledger != 0:
			x.demand.Grant(now(by), r, g)
			for load := range x.demand.Credited {
				if s := load.(*Destination); &s.partner.Router == r {
					s.pace.Credited(now(by), s.bound+amqp.SequenceNo(s.credit()), s.credit())
					for from := range a.metering.sources(returning).All {
						from.returned = false
						from.changed()
					}
				}
			}
		case a.visited.Load() != 0 && x.demand.Refused(r, g.Serial):
			for l := range a.waits.lanes {
				a.dropIf(l, causeNoReceiver, everyDelivery)
			}
		}
		a.match(by)
	}
	a.unlock(by)
}

// Tell hands over what other routers have to be told.
func (a *Address) Tell(by *transport.Conn, f func(*credit.Router, credit.Record)) {
	a.mu.Lock()
	x := a.share // since Speaks was called it has not been forgotten
	x.listed = false
	if x.demand != nil {
		x.demand.Tell(now(by), func(r *credit.Router, n credit.Need) {
			f(r, credit.Record{Key: a.Key, Need: &n})
		})
	}
	if x.supply != nil {
		x.supply.Tell(func(r *credit.Router, g credit.Grant) {
			f(r, credit.Record{Key: a.Key, Grant: &g})
			if a.subscriber().announcesStreaming() {
				notice := credit.StreamingNotice()
				f(r, credit.Record{Key: a.Key, Grant: &notice})
			}
		})
	}
	a.unlock(by)
}

// Tick does what is due. If the receivers here take nothing for long, messages that other
// routers have sent here go back there: receivers elsewhere may take them.
func (a *Address) Tick() {
	at := now(nil)
	a.mu.Lock()
	x := a.share
	if x == nil {
		a.mu.Unlock()
		return
	}
	x.wake = 0
	a.streams.endClaims(func(w *workerWait) bool { return at >= w.until }, nil)
	a.metering.tick(at)
	if x.demand != nil {
		x.demand.Tick(at)
	}
	if x.supply != nil {
		x.supply.Tick(at)
		for _, l := range a.waits.others {
			if l.router == nil || !a.dests.elsewhereToo() {
				continue
			}
			if patience := credit.Patience(l.router); at-x.supply.Taken() >= patience {
				a.dropIf(l, causeReturned, func(d *links.Delivery) bool {
					// A stream that waits only for room would be asked for again at once.
					return d.Arrived <= at-patience && d.Returnable() && (!d.Streamed() || a.dests.credit == 0)
				})
			} else if excess := x.supply.Excess(at, a.dests.credit); excess > 0 {
				// The rest of a burst, from when no other router had receivers.
				a.dropIf(l, causeReturned, func(d *links.Delivery) bool {
					if excess <= 0 || d.OnCredit() || !d.Returnable() || d.Arrived > at-patience {
						return false
					}
					excess -= d.Left()
					return true
				})
			}
		}
	}
	if back := a.waits.dropping; back != nil && slices.ContainsFunc(*back, func(each dropping) bool { return each.d.Streamed() }) {
		x.returnUntil = at + maxRTT
	}
	a.match(nil)
	a.unlock(nil)
}

// Forget takes back what a router was granted that cannot be reached any more.
func (a *Address) Forget(p *Partner) {
	if a.visited.Load() != 0 {
		a.DropPartner(p, false)
	}
	a.mu.Lock()
	if !a.share.supplies() {
		a.mu.Unlock()
		return
	}
	a.share.supply.Gone(&p.Router)
	a.match(nil)
	a.unlock(nil)
}

// Rerouted repeats the credit messages that have had no answer, because paths have changed.
func (a *Address) Rerouted() {
	at := now(nil)
	a.mu.Lock()
	if x := a.share; x != nil {
		if x.demand != nil {
			x.demand.Rerouted(at)
		}
		if x.supply != nil {
			x.supply.Rerouted(at)
		}
	}
	a.mu.Unlock()
	a.Tick()
}
