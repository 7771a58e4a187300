package forward

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
)

// An anonymous link is a guest of each ordinary address that it has sent to. A guest's messages outlast a receiver as those of a link
// with a target do (address_hold.go), but its link also serves other addresses, and must not get stuck. So they are held only for
// guestPatience after the last receiver has left, and only while they can be parked (address_parked.go).
//
// Three kinds of message fail fast instead: a request, whose sender notices a missing answer; the messages to a JMS topic, which
// needs no receiver; and all messages of a link with more than maxHosts addresses. Such a link probably serves clients that come and go, and
// may wait for each outcome.
//
// The state of an address is guarded by its lock, and that of a link by the lock of its connection.

const (
	guestPatience = int64(time.Minute)
	maxHosts      = 32
)

// guests is the state of an address that has guests. It holds one reference to the address.
type guests struct {
	links  smallMap[*links.Receiver, bool]
	leftAt int64 // when a receiver last left, by clock.Now; 0 for never
}

// guests returns the guests of the address, or nil if it has none.
func (a lockedAddress) guests() *guests {
	if a.workers == nil {
		return nil
	}
	return a.workers.guests
}

// has reports whether r is a guest. Like the next two methods, it may be called on nil.
func (g *guests) has(r *links.Receiver) bool { return g != nil && g.links.get(r) }

// noteDeparture is called when the address has lost a destination.
func (g *guests) noteDeparture(dest *Destination) {
	if g != nil && !dest.vacant() {
		g.leftAt = now(nil)
	}
}

// awaitReceiver reports whether a receiver has left within guestPatience.
func (g *guests) awaitReceiver() bool {
	return g != nil && g.leftAt != 0 && now(nil) < g.leftAt+guestPatience
}

// HoldsForGuests reports whether the address has no receiver, and the messages of its guests may wait for one.
func (a *Address) HoldsForGuests() bool {
	la := a.lock()
	defer la.release()
	return len(la.dests.list) == 0 && la.guests().awaitReceiver() && la.holding()
}

// addGuest makes r a guest, and takes over a reference to the address. At an edge router, the guests together count as one sender, so
// that the router learns of remote receivers.
func (a *Address) addGuest(r *links.Receiver) {
	la := a.lock()
	first := la.guests() == nil
	if first {
		la.ensureWorkers().guests = new(guests)
		la.announceGuests(1)
	}
	la.guests().links.set(r, true)
	la.release()
	if !first {
		a.Forsake()
	}
}

// removeGuest undoes addGuest, and releases the messages that are held for r.
func (a *Address) removeGuest(r *links.Receiver, by *transport.Conn) {
	la := a.lock()
	g := la.guests()
	if !g.has(r) { // the link has used two names for the address
		la.release()
		return
	}
	g.links.delete(r)
	la.releaseHeld(func(d *links.Delivery) bool { return d.From() == r && !la.waitsWithoutReceiver(d) })
	last := g.links.len() == 0
	if last {
		la.ensureWorkers().guests = nil // the next sweep frees the rest
		la.announceGuests(-1)
	}
	la.unlock(by)
	if last {
		a.Forsake()
	}
}

func (a lockedAddress) announceGuests(n int32) {
	if a.hooks().Beyond != nil {
		a.announceSenders(n)
	}
}
