package rules

import "time"

// A placeholder stands in for a receiver that has left and is expected back, so that messages wait for it. This file says for how long.

// An Absence says why the last receiver of an address is absent.
type Absence uint8

// The kinds of absence.
const (
	Gone       Absence = iota // nothing suggests that it returns
	MayPoll                   // it has left in good order, with messages that are offered again
	Polls                     // it has asked for a queue, and has left in good order
	Reconnects                // the router has made it reconnect
)

// A Backlog says which messages wait behind a placeholder.
type Backlog uint8

// The kinds of backlog.
const (
	NoBacklog     Backlog = iota
	Dispensable           // a broker has them too, or subscribers have received them and their publisher must not wait
	RouterBacklog         // another router still has them, and decides the outcomes of their senders
	ClientBacklog         // they come from clients of this router
)

// The times for which a placeholder stays.
const (
	ShortWait     = 2 * time.Second
	ReconnectWait = 10 * time.Second // twice what Spring waits
	LongWait      = time.Minute
)

// PlaceholderTime returns how long a backlog waits behind a placeholder, from when the receiver has left. For NoBacklog, it returns how
// long the placeholder stays without messages. The caller passes Gone if the address cannot have a placeholder now.
func (s *Settings) PlaceholderTime(why Absence, backlog Backlog) time.Duration {
	switch {
	case s.WorkQueue && backlog == ClientBacklog:
		return Forever
	case why == Gone, s.SingleActive:
		return 0
	case s.WorkQueue && why != Polls: // jobs wait at their first router, without a guess
		return 0
	case backlog == NoBacklog && why == Reconnects:
		return ReconnectWait
	case backlog == NoBacklog, backlog == Dispensable:
		return ShortWait
	}
	return LongWait
}
