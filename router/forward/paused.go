package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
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
	// Await returns where the messages of a link have to wait; nil if they need not.
	Await(name string, from *links.Receiver) *Postponed
}

// Postponed are the messages of one connection for one paused address, in the order of their arrival: another
// router brings those of one sender on several links. They are guarded by the lock of the connection.
type Postponed struct {
	Conn  *transport.Conn
	parts []*postponed
}

// Resume forwards the messages, also those whose link has left. It calls forget first, under the same hold of
// the connection's lock, so that later messages neither join them nor overtake them.
func (q *Postponed) Resume(forget func()) {
	q.Conn.Owner().(transport.Locker).Do(func(by *transport.Conn) {
		forget()
		for _, p := range q.parts {
			p.resume(by)
		}
		q.parts = nil
	})
}

// postponedHighBytes is how much the departed links of one user may have postponed, before new ones are limited.
const postponedHighBytes = 16 << 20

// postponed are those of them that have come on one link in a row.
type postponed struct {
	at *Parking
	n  *Anonymous
	r  *links.Receiver
}

// postpones takes messages for one address, if that is paused or earlier ones still wait.
func (n *Anonymous) postpones(r *links.Receiver, batch []*links.Delivery) bool {
	if n.Pauses == nil || !n.Pauses.Any() || n.resuming {
		return false
	}
	name := n.Pauses.Name(batch[0].To())
	if name == "" {
		return false
	}
	q := n.Pauses.Await(name, r)
	if q == nil {
		return false
	}
	if len(q.parts) == 0 || q.parts[len(q.parts)-1].r != r {
		if n.postponed == nil {
			n.postponed = make(map[*postponed]struct{})
		}
		p := &postponed{NewParking(name, -1, n.Stats), n, r}
		q.parts, n.postponed[p] = append(q.parts, p), struct{}{}
	}
	q.parts[len(q.parts)-1].at.Add(batch, r.Conn())
	return true
}

func (p *postponed) resume(by *transport.Conn) {
	n := p.n
	delete(n.postponed, p)
	n.User.SetBacklog(p, 0, by)
	n.resuming = true
	n.dispatch(p.r, p.at.Take())
	if n.resuming = false; n.gone {
		n.leaveBehind(p.r)
	}
}

// charge has the user answer for the messages of a link that has left.
func (p *postponed) charge() {
	p.n.chargeParked(p, p.at.load(), p.r.Conn())
}

// chargeParked records how many bytes b, which the link has left behind, has now.
func (n *Anonymous) chargeParked(b leftover.Backlog, bytes int64, by *transport.Conn) {
	n.User.SetBacklog(b, float64(bytes)/float64(affordable(by.Holder().Pool(), postponedHighBytes)), by)
}

// Recount implements leftover.Backlog. Nothing leaves before the pause ends.
func (*postponed) Recount() {}
