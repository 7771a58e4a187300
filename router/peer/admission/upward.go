package admission

import (
	"sluice/router/address"
	"sluice/router/forward"
)

var uplinkKey = address.Uplink.Key()

// linkUplink implements forward.Anonymous.Uplink for one link.
type linkUplink struct {
	router *Router
	name   address.Address
}

func (u *linkUplink) Address() *forward.Address { return u.router.Table.Upward(u.name) }

func (u *linkUplink) Treatment(to string) forward.Treatment {
	return u.router.Treatment(address.Parse(to, u.router.Identity))
}

// An anonymousGuard is the guard of a client's anonymous link. Its Terminus method lets an Address find the link's anonymous
// terminus, through which an edge router sends a message up the uplink when the message has lost its receivers.
type anonymousGuard struct {
	guard
	terminus *forward.Anonymous
}

var _ forward.TerminusOwner = (*anonymousGuard)(nil)

func (g *anonymousGuard) Terminus() *forward.Anonymous { return g.terminus }
