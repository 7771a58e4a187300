package absence

import (
	"math"
	"time"
)

// An Address is what matters of the address.
type Address struct {
	WorkQueue    bool
	SingleActive bool
	// NoVacancy says that a receiver's place cannot be kept: that would withhold messages from other receivers,
	// senders are to fail fast, or memory is short.
	NoVacancy bool
}

// A Receiver says why the last receiver is absent.
type Receiver uint8

// The receivers.
const (
	Gone       Receiver = iota // nothing suggests that it returns
	MayPoll                    // it has left in good order, with messages that are offered again
	Polls                      // it has asked for a queue, and has left in good order
	Reconnects                 // the router has made it reconnect
)

// A Message says who could do what with a message if it did not wait.
type Message uint8

// The messages.
const (
	None        Message = iota // the question is how long the receiver's place is kept without messages
	Dispensable                // a broker has it too, or subscribers have got it, whose publisher must not wait
	FromRouter                 // another router has it, and decides what its sender hears
	FromEdge                   // likewise, and that is an edge router which has no other way for it
	FromClient
	// Unreturnable is FromClient if a release would lose it, and the credit of a link to this address bounds it.
	Unreturnable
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
	case a.WorkQueue && (m == FromClient || m == Unreturnable):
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
	case m == Unreturnable:
		return Forever
	}
	return Long
}
