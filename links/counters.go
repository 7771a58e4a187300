package links

import (
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
)

// Info is what management shows of a link.
type Info struct {
	Address string // as attached; empty for an anonymous terminus
	Key     string
	// Capabilities are those that the peer has asked for at this end.
	Capabilities []amqp.Symbol
	Class        Class
	Dynamic      bool
	// Back says that the peer gives back what it got as a fallback destination.
	Back bool
	// Waypoint says that the peer has attached as a waypoint, by a capability.
	Waypoint bool
	// Past, if not nil, gets what the link has counted when it has gone.
	Past *Totals
	// Hint is nil unless the attach suggests a mistake that the other fields do not show.
	Hint *Hint
}

// A Hint is what management needs to point out a likely mistake in the source of a link.
type Hint struct {
	Source string // as written, if it has lost a word on its way into Info.Address
	// Wrong is a part of the filter, Why says how it is read, and Right is what to write instead.
	Wrong, Why, Right string
	Certain           bool // the result of Wrong is the same for all messages
}

// phase is that of the address, as in its key; '0' where there is none.
func (i *Info) phase() byte {
	if len(i.Key) > 1 && i.Key[0] == 'M' {
		return i.Key[1]
	}
	return '0'
}

// A Class is a kind of link.
type Class uint8

const (
	Endpoint   Class = iota // to a client or a broker
	RouterData              // to another router, for the messages of many
	EdgeUplink              // between an edge router and an interior one
)

func (c Class) String() string { return [...]string{"endpoint", "router-data", "edge"}[c] }

// Totals are what links have carried.
type Totals struct{ Deliveries, Bytes atomic.Uint64 }

// add counts a link that has gone.
func (t *Totals) add(c *Counters) {
	if t != nil {
		t.Deliveries.Add(c.Deliveries)
		t.Bytes.Add(c.Bytes)
	}
}

// Counters count deliveries since the link was attached.
type Counters struct {
	Deliveries, Presettled, Accepted, Rejected, Released, Modified, TimedOut uint64
	Bytes                                                                    uint64
	// Delayed counts deliveries that were settled a second or more after they had
	// arrived at this router, VeryDelayed those of ten seconds or more, which are not
	// in Delayed. Deliveries that were sent settled do not count on links into the
	// router, and on links out of it only if they had to wait.
	Delayed, VeryDelayed uint64
}

// From which age on a delivery counts as delayed, in nanoseconds.
const (
	delayed     = int64(time.Second)
	veryDelayed = 10 * delayed
)

// Settled counts the delay of n deliveries that have been settled.
func (c *Counters) Settled(n int, arrived, now int64) {
	switch age := now - arrived; {
	case age < delayed:
	case age < veryDelayed:
		c.Delayed += uint64(n)
	default:
		c.VeryDelayed += uint64(n)
	}
}

// Outcome counts an outcome of n deliveries.
func (c *Counters) Outcome(n int, k messaging.StateKind) {
	switch k {
	case messaging.StateAccepted:
		c.Accepted += uint64(n)
	case messaging.StateRejected:
		c.Rejected += uint64(n)
	case messaging.StateReleased:
		c.Released += uint64(n)
	case messaging.StateModified:
		c.Modified += uint64(n)
	}
}
