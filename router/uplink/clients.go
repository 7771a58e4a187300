package uplink

import (
	"sluice/router/address"
	"sluice/router/forward"
)

// Client returns the address of a client at another router, if to is for replies to one; nil
// otherwise. All else that this router cannot place goes to one address. But these clients have one
// each, which counts what the client has not taken. So one that takes none keeps nobody waiting
// (forward/replies.go). The address goes when it has not been used for a while.
func (s *Shared) Client(to string) *forward.Address {
	name, ok := address.Single(to)
	if !ok || !address.IsReply(to) || address.Parse(to, s.Identity) != address.Uplink {
		return nil
	}
	up := s.Table.Find(address.Uplink)
	if up == nil || !up.Takes() {
		return nil
	}
	if a := s.Table.Find(name); a != nil {
		if a.Visit(); a.NextHop() != nil { // else it has ended just before the visit
			return a
		}
	}
	a := s.Table.Lead(name, forward.Far{Hop: s.Hop, Cost: 1})
	if !up.Takes() { // DropClients may have been called before
		a.DropFar(s.Hop)
	}
	a.Visit()
	return a
}

// DropClients ends the addresses of clients beyond, when there is no way there any more.
func (s *Shared) DropClients() {
	s.Table.All(func(a *forward.Address) { a.DropFar(s.Hop) })
}
