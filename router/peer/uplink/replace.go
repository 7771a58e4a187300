package uplink

import (
	"sluice/amqp/transport"
	"sluice/router/forward"
)

// replaced detaches the proxy links of addresses that have been replaced. Uplink.Control then attaches new ones.
func (s *Shared) replaced(old []*forward.Address) {
	for _, a := range old {
		a.DropFar(s.Bridge)
	}
	u := s.current.Load()
	if u == nil {
		return
	}
	u.Conn.Do(func(*transport.Conn) {
		for _, a := range old {
			for _, d := range [...]Direction{In, Out} {
				id := Proxy{a.Key, d}
				switch p := u.proxies[id]; {
				case p == nil || p.a != a:
				case d == In && a.Control().ReportsFrozen():
					// The interior router must have a receiver throughout. It reports its backlog on only one link of this
					// connection, and only a link that attaches while no other has that role can take it (addProxy in package
					// forward). So the proxy is renewed twice: the first new link keeps the address served while the old link
					// detaches, and the second new link then gets the reports.
					u.renew(id)
					u.renew(id)
				default:
					p.ep.Detach(true, nil)
				}
			}
		}
	})
}

// renew attaches a proxy anew, and then detaches the old link.
func (u *Uplink) renew(id Proxy) {
	old := u.proxies[id]
	if old == nil {
		return
	}
	delete(u.proxies, id)
	old.dropped = u.Add(id) == nil // if Add fails, Control is notified of the loss
	old.ep.Detach(true, nil)
}
