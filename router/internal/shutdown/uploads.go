package shutdown

import (
	"sluice/links"
	"sluice/router/address"
)

// This file finds the receivers that an unfinished upload is for. Only these stay connected until it ends. A receiver that stays
// gets no other messages, because its address is hidden from the mesh, and it does not fail over either.

// expectArriving keeps the receivers of the messages that have begun to arrive on an incoming link, and that no address has yet.
// If their addresses are unknown, it keeps all receivers for a sender that would not resend, and none for any other.
func (s *shutdown) expectArriving(e *expected, link links.Link, l *links.Status) {
	if !link.Endpoint().Receiving() && l.SessionBytes == 0 {
		return
	}
	if l.Other != nil {
		e.partners = append(e.partners, l.Other)
		return
	}
	if l.Key != "" {
		name, _ := address.ParseKey(l.Key)
		s.expectAt(e, name)
		return
	}
	arriving := link.Arriving()
	if arriving.To != "" {
		s.expectAt(e, address.Parse(arriving.To, s.State.Shared.Identity).WithPhase(arriving.Phase))
	}
	e.anywhere = e.anywhere || (arriving.Unknown && l.Counters.Presettled > 0)
}

// expectAt keeps the receivers that a message to this address may reach.
func (s *shutdown) expectAt(e *expected, name address.Address) {
	shared := s.State.Shared
	a := shared.Table.Find(name)
	if a == nil { // it may still have subscribers
		a = shared.Table.Topics.Unlinked()
	}
	e.sources = append(e.sources, a.Control().ReceiverKeys(name.Text)...)
	e.atBrokers = e.atBrokers || (shared.Routes != nil && shared.Routes.MayRoute(name.Text))
}
