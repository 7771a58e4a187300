package uplink

import (
	"sluice/router/address"
	"sluice/router/forward"
)

// Client returns the address of a client at another router, if to is for replies to one; nil
// otherwise. It counts what the client has not taken, so one that takes none keeps nobody
// waiting (forward/replies.go). The address goes when it has not been used for a while.
func (s *Shared) Client(to string) *forward.Address {
	name, ok := address.Single(to)
	if !ok || !address.IsReply(to) || address.Parse(to, s.Identity) != address.Uplink {
		return nil
	}
	return s.Table.Upward(name)
}

// DropClients ends the addresses that lead up the anonymous link, when there is no way there any more.
func (s *Shared) DropClients() {
	s.Table.All(func(a *forward.Address) { a.DropFar(s.Hop) })
}
