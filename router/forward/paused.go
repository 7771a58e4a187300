package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// While the settings of an address change, its receivers are away. Links with a target are stopped then.
// An anonymous link serves other addresses too, so it postpones the messages for that one. They count on the
// link like any that wait, and are resolved when the pause ends.

// pauses tells an anonymous link which addresses are changing.
type pauses interface {
	// Any reports whether an address is paused. It is cheap.
	Any() bool
	// Name returns the name under which the address of a message would be paused; empty if it cannot be.
	Name(to []byte) string
	// Await reports whether the messages of a peer have to wait. If so, done is called once, under no lock.
	Await(name string, from *links.Peer, done func()) bool
}

// postponedHighBytes is how much the departed links of one user may have postponed, before new ones wait.
const postponedHighBytes = 16 << 20

// postponed are the messages of one link for one paused address. They wait at an address that is in no
// table and has no destinations.
type postponed struct {
	at   *Address
	n    *Anonymous
	r    *links.Receiver
	name string
}

// postpones takes messages for one address, if that is paused or earlier ones still wait.
func (n *Anonymous) postpones(r *links.Receiver, batch []*links.Delivery) bool {
	if n.Pauses == nil || len(n.postponed) == 0 && !n.Pauses.Any() {
		return false
	}
	name := n.Pauses.Name(batch[0].To())
	p := n.postponed[name]
	if p == nil {
		if p = (&postponed{n: n, r: r, name: name}); name == "" || !n.Pauses.Await(name, r.Peer(), p.wake) {
			return false
		}
		if n.postponed == nil {
			n.postponed = make(map[string]*postponed)
		}
		p.at, n.postponed[name] = NewAddress("M0"+name, Treatment{Priority: -1}, Hooks{}), p
	}
	a := p.at
	a.mu.Lock()
	for _, d := range batch {
		a.enter(d)
		a.wait(p.laneOf(d), newEntry(d), r.Conn())
	}
	a.waits.park()
	a.unlock(r.Conn())
	return true
}

// laneOf returns the lane in which Withdraw looks for d.
func (p *postponed) laneOf(d *links.Delivery) *lane {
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

func (p *postponed) wake() { locked(p.r, p.resume) }

// resume forwards the messages, also if their link has left.
func (p *postponed) resume(by *transport.Conn) {
	n, a := p.n, p.at
	delete(n.postponed, p.name)
	n.User.SetBacklog(p, 0, by)
	var batch []*links.Delivery
	a.mu.Lock()
	for l := range a.lanes {
		for l.len() > 0 {
			d := a.pop(l).d
			d.MoveTo(nil)
			batch = append(batch, d)
		}
	}
	a.mu.Unlock()
	a.Stats.Retire(n.Stats)
	if n.dispatch(p.r, batch); n.gone {
		n.leaveBehind(p.r)
	}
}

// charge has the user answer for the messages of a link that has left.
func (p *postponed) charge() {
	p.at.mu.Lock()
	defer p.at.mu.Unlock()
	messages, bytes := p.at.load()
	share := float64(bytes+int64(messages)*deliveryBytes) / float64(affordable(postponedHighBytes))
	p.n.User.SetBacklog(p, share, p.r.Conn())
}

// Recount implements leftover.Backlog. Nothing leaves before the pause ends.
func (*postponed) Recount() {}
