package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// The last receiver at an edge router may leave before the router has heard of remote ones (indirect.go). The waiting
// messages of anonymous links then go up as later ones do, by the address of their link.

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

// An upwardReroute is such a message on its way to the connection of its sender, whose lock guards the terminus.
type upwardReroute struct {
	n  *Anonymous
	at *Address
	d  *links.Delivery
}

func (n *Anonymous) sendUpLater(a *Address, d *links.Delivery, by *transport.Conn) {
	sender := d.From().Conn()
	sender.Post(transport.Post{To: &upwardReroute{n, a, d}})
	if by != sender {
		links.Kick(sender)
	}
}

// HandlePost implements transport.PostHandler.
func (u *upwardReroute) HandlePost(*transport.Post) {
	n, a, d, r := u.n, u.at, u.d, u.d.From()
	if why, is := useless(d, r.Conn()); is {
		a.drop(newEntry(d), why, r.Conn())
		return
	}
	own := n.Uplink.Address()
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
		n.leaveBehind(r)
	}
}
