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

// A BacklogKind says which kind of messages wait for the return of an absent receiver.
type BacklogKind uint8

// The kinds of backlog.
const (
	NoBacklog     BacklogKind = iota
	Dispensable               // a broker has them too, or subscribers have received them and their publisher must not wait
	RouterBacklog             // another router still has them, and decides the outcomes of their senders
	ClientBacklog             // they come from clients of this router
)

// The times for which an address waits for the return of a receiver.
const (
	ShortWait     = 2 * time.Second
	ReconnectWait = 10 * time.Second // twice what Spring waits
	LongWait      = time.Minute
)

// PlaceholderTime returns for how long after the last receiver has left the address keeps messages waiting for its return. For
// NoBacklog, it returns for how long an empty address expects the receiver. The caller passes Gone if the address cannot wait now.
func (s *Settings) PlaceholderTime(why Absence, backlog BacklogKind) time.Duration {
	switch {
	case s.WorkQueue && backlog == ClientBacklog:
		return Forever
	case why == Gone, s.SingleActive:
		return 0
	case s.WorkQueue && why != Polls: // jobs wait at their sender's router anyway, so the queue need not guess whether the receiver returns
		return 0
	case backlog == NoBacklog && why == Reconnects:
		return ReconnectWait
	case backlog == NoBacklog, backlog == Dispensable:
		return ShortWait
	}
	return LongWait
}
