package forward

import (
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// A Parking keeps messages of one connection, in the order of their arrival, until it is known where they go.
// They wait at an address that is in no table and has no destinations, so they count on their links like any
// that wait, and an aborted one leaves. Its methods are called under the lock of the connection.
type Parking struct {
	at     *Address
	totals *Stats
}

// NewParking returns a place for messages to the address with this name. They all get the priority, unless that
// is -1. Totals counts those that are dropped.
func NewParking(name string, priority int, totals *Stats) *Parking {
	p := &Parking{NewAddress("M0"+name, Treatment{Priority: priority}, Hooks{}), totals}
	p.at.Stats.Retire(totals)
	return p
}

// Add takes messages.
func (p *Parking) Add(batch []*links.Delivery, by *transport.Conn) {
	a := p.at
	a.mu.Lock()
	for _, d := range batch {
		a.enter(d)
		a.wait(p.laneOf(d), newEntry(d), by)
	}
	a.waits.park()
	a.unlock(by)
}

// laneOf returns the lane in which Withdraw looks for d.
func (p *Parking) laneOf(d *links.Delivery) *lane {
	w := &p.at.waits
	for l := range w.lanes {
		if l.Origin == d.Origin {
			return l
		}
	}
	l := &lane{Provenance: links.Provenance{Origin: d.Origin}}
	w.others = append(w.others, l)
	return l
}

// Take returns all messages, which belong to no address then.
func (p *Parking) Take() (batch []*links.Delivery) {
	a := p.at
	a.mu.Lock()
	defer a.mu.Unlock()
	for l := range a.lanes {
		for l.len() > 0 {
			d := a.pop(l).d
			d.MoveTo(nil)
			batch = append(batch, d)
		}
	}
	return batch
}

// takeOne returns the next message likewise; nil if there is none. It drops those that have expired on the way.
func (p *Parking) takeOne(by *transport.Conn) *links.Delivery {
	a := p.at
	a.mu.Lock()
	defer a.unlock(by)
	for l := range a.lanes {
		for l.len() > 0 && l.head().Expires(now(by)) {
			a.dropLater(a.pop(l), causeExpired)
		}
		if l.len() > 0 {
			d := a.popOne(l, by)
			d.MoveTo(nil)
			return d
		}
	}
	return nil
}

// Expire drops the messages whose ttl has run out, and returns how many are left.
func (p *Parking) Expire(by *transport.Conn) int {
	p.at.mu.Lock()
	p.at.expire(now(by))
	p.at.unlock(by)
	return p.len()
}

// len is the number of messages.
func (p *Parking) len() int {
	p.at.mu.Lock()
	defer p.at.mu.Unlock()
	return int(p.at.waits.count)
}

// Refuse gives all messages the outcome, and counts the pre-settled ones as dropped.
func (p *Parking) Refuse(outcome messaging.DeliveryState, by *transport.Conn) {
	cause := &p.totals.DroppedNoDestination
	if outcome.Kind == messaging.StateRejected {
		cause = &p.totals.DroppedFailed
	}
	for _, d := range p.Take() {
		p.totals.undelivered(d, d.Len(), cause)
		d.DropBy(by, outcome)
	}
}

// load is what the messages take of memory.
func (p *Parking) load() int64 {
	p.at.mu.Lock()
	defer p.at.mu.Unlock()
	messages, bytes := p.at.load()
	return bytes + int64(messages)*deliveryBytes
}
