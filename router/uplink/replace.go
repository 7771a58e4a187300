package uplink

import (
	"sluice/amqp/transport"
	"sluice/router/forward"
)

// replaced detaches the proxies of addresses that have been replaced. The control attaches them anew.
func (s *Shared) replaced(old []*forward.Address) {
	for _, a := range old {
		a.DropFar(s.Bridge)
	}
	u := s.current.Load()
	if u == nil {
		return
	}
	conn, ok := u.Conn.Owner().(transport.Locker)
	if !ok {
		return
	}
	conn.Do(func(*transport.Conn) {
		for _, a := range old {
			for _, d := range [...]Direction{In, Out} {
				if p := u.proxies[Proxy{a.Key, d}]; p != nil && p.a == a {
					p.ep.Detach(true, nil)
				}
			}
		}
	})
}
