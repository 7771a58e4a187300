package absence

import (
	"math"
	"time"
)

// An Address holds the properties of an address that the decision depends on.
type Address struct {
	WorkQueue    bool
	SingleActive bool
	// NoVacancy says that no placeholder consumer can be kept for the absent receiver: that would withhold messages from
	// other receivers, senders are to fail fast, or memory is short.
	NoVacancy bool
}

// A Receiver says why the last receiver is absent.
type Receiver uint8

// The kinds of absence.
const (
	Gone       Receiver = iota // nothing suggests that it returns
	MayPoll                    // it has left in good order, with messages that are offered again
	Polls                      // it has asked for a queue, and has left in good order
	Reconnects                 // the router has made it reconnect
)

// A Message classifies a message by its origin, which determines what would happen to it if it did not wait.
type Message uint8

// The classes of messages.
const (
	None        Message = iota // no message: Wait returns how long the placeholder consumer is kept without messages
	Dispensable                // a broker has it too, or subscribers have received it and its publisher must not wait
	FromRouter                 // another router still has it, and decides its sender's outcome
	FromEdge                   // like FromRouter, but from an edge router that has no other route for it
	FromClient                 // from a client of this router
)

// The results of Wait, besides 0.
const (
	Short     = 2 * time.Second
	Reconnect = 10 * time.Second // twice what Spring waits
	Long      = time.Minute
	Forever   = time.Duration(math.MaxInt64) // until its ttl ends
)

// Wait returns how long a message waits, from when the receiver has left.
func Wait(a Address, r Receiver, m Message) time.Duration {
	switch {
	case a.WorkQueue && m == FromClient:
		return Forever
	case a.WorkQueue && a.SingleActive && m == FromEdge: // on its way back, later ones could overtake it
		return Forever
	case r == Gone, a.NoVacancy, a.SingleActive:
		return 0
	case a.WorkQueue && r != Polls: // jobs wait at their first router, without a guess
		return 0
	case m == None && r == Reconnects:
		return Reconnect
	case m == None, m == Dispensable:
		return Short
	}
	return Long
}
