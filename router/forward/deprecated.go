package forward

import "sluice/links"

// AddSource is the former name of Address.Join.
//
// Deprecated: Use [Address.Join].
func (a *Address) AddSource(r *links.Receiver) { a.Join(r) }

// RemoveSource is the former name of Address.Leave.
//
// Deprecated: Use [Address.Leave].
func (a *Address) RemoveSource(r *links.Receiver) { a.Leave(r) }

// AddSource is the former name of Anonymous.Join.
//
// Deprecated: Use [Anonymous.Join].
func (n *Anonymous) AddSource(r *links.Receiver) { n.Join(r) }

// RemoveSource is the former name of Anonymous.Leave.
//
// Deprecated: Use [Anonymous.Leave].
func (n *Anonymous) RemoveSource(r *links.Receiver) { n.Leave(r) }

// Fed is the former name of Address.Senders.
//
// Deprecated: Use [Address.Senders].
func (a *Address) Fed() int { return a.Senders() }

// Near is the former name of Address.Receivers.
//
// Deprecated: Use [Address.Receivers].
func (a *Address) Near() int { return a.Receivers() }

// Gate is always open for anonymous links.
//
// Deprecated: Use [Anonymous.GateFor].
func (n *Anonymous) Gate() links.Gate { return links.GateOpen }

// BranchEnded does nothing.
//
// Deprecated: Branches are made when a receiver has room, so an address need not hear of their end.
func (a *Address) BranchEnded() {}
