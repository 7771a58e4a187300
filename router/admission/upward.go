package admission

import (
	"sluice/router/address"
	"sluice/router/forward"
)

var uplinkKey = address.Uplink.Key()

// linkUplink is the forward.Anonymous.Uplink of one link.
type linkUplink struct {
	router *Router
	name   address.Address
}

func (u *linkUplink) Address() *forward.Address { return u.router.Table.Upward(u.name) }

func (u *linkUplink) Treatment(to string) forward.Treatment {
	return u.router.Treatment(address.Parse(to, u.router.Identity))
}

// An anonymousGuard is the guard of a client's anonymous link. It leads an address back to the terminus, which sends up
// what has lost its receivers at an edge router.
type anonymousGuard struct {
	guard
	terminus *forward.Anonymous
}

func (g *anonymousGuard) Terminus() *forward.Anonymous { return g.terminus }
