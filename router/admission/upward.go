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
