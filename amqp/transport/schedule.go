package transport

import (
	"cmp"
	"math"
	"slices"
)

// While the network is the bottleneck, the order of transfers decides who waits. Links are then
// served by priority across all sessions, and round-robin within a priority.

const (
	// ControlPriority ranks above all messages, whose priorities are 0 to 9.
	ControlPriority = 10
	defaultPriority = 4

	// Every agingInterval-th write ignores priorities, so that no link starves.
	agingInterval = 16
)

// Prioritized is a Sending link that knows how urgent its next transfer is.
type Prioritized interface {
	// NextPriority is called before a write of a throttled connection. Links with the same group
	// share one turn, unless it is nil. While many links wait, the priority of a link without a
	// group is assumed not to rise unless the link is passed to Session.Ready again.
	NextPriority() (priority int, group any)
}

// A scheduler is a connection's state for pacing and ordering its transfers. It is guarded by the connection's lock.
type scheduler struct {
	burst      int
	throttled  bool
	tickets    uint64 // issued to links as they become ready
	writes     uint
	candidates []candidate // reused
}

type candidate struct {
	*Endpoint
	priority int    // in this write
	own      int    // the link's own priority, which an aging write ignores
	turn     uint64 // the link's ticket when it was ranked
	group    any
}

// Pace limits each Encode to about burst bytes, 0 for the default. Throttled means that the
// network is the bottleneck.
func (c *Conn) Pace(burst int, throttled bool) { c.burst, c.throttled = burst, throttled && burst > 0 }

// Throttled reports whether the network is the bottleneck.
func (c *Conn) Throttled() bool { return c.throttled }

// PayloadLimit is the largest payload of a transfer frame that does not hold up other links.
func (c *Conn) PayloadLimit() int {
	if c.throttled {
		return c.burst
	}
	return math.MaxInt
}

// takeTicket puts the link behind all that are ready now.
func (e *Endpoint) takeTicket() {
	c := e.session.conn
	c.tickets++
	e.ticket = c.tickets
}

// encodeByPriority serves the ready links until o is full, or they have nothing more to send.
func (c *Conn) encodeByPriority(o *Output) {
	c.writes++
	for c.serveRanked(o) && !o.Full() {
	}
}

// serveRanked serves the links that rank returns, and reports whether parked links could follow.
func (c *Conn) serveRanked(o *Output) (more bool) {
	all, firstParked := c.rank()
	before, _ := slices.BinarySearchFunc(all, firstParked, compareCandidates)
	for rest := all[:before]; len(rest) > 0 && !o.Full(); {
		n := 1
		for n < len(rest) && rest[n].priority == rest[0].priority {
			n++
		}
		for serveRound(o, rest[:n]) && rest[0].priority > firstParked.priority { // otherwise parked links are next
		}
		rest = rest[n:]
	}
	for _, l := range all {
		if l.group == nil && l.ticket == l.turn { // it has not had its turn
			l.session.park(l.Endpoint, l.own)
		}
	}
	clear(all)
	c.candidates = all[:0]
	c.ready = slices.DeleteFunc(c.ready, func(s *Session) bool {
		s.readyLinks = slices.DeleteFunc(s.readyLinks, func(e *Endpoint) bool {
			e.listedReady = e.ticket != 0 && !e.parked
			return !e.listedReady
		})
		s.windowMoved()
		s.listedReady = s.hasReadyLinks() && s.remoteIncomingWindow > 0
		return !s.listedReady
	})
	return firstParked.priority != noneParked
}

// rank returns the first of the links that can send, in the order of service. It also returns the position in that order
// of the first link that it has left parked, whose priority is noneParked if there is no such link.
func (c *Conn) rank() (all []candidate, firstParked candidate) {
	all, firstParked = c.candidates, candidate{priority: noneParked}
	for _, s := range c.ready {
		firstParked = earlier(firstParked, s.unpark(rankedLinks))
		for _, e := range s.readyLinks {
			if e.link == nil {
				e.ticket = 0
			}
			if !e.canSend() {
				continue
			}
			next := candidate{Endpoint: e, own: defaultPriority, turn: e.ticket}
			if l, ok := e.link.(Prioritized); ok {
				next.own, next.group = l.NextPriority()
			}
			if next.own != int(e.priority) || next.group != nil {
				e.priority = notParkable // so that its entry in parkedLinks does not hold up later links
			}
			next.priority = c.inThisWrite(next.own)
			all = append(all, next)
		}
	}
	slices.SortFunc(all, compareCandidates)
	return all, firstParked
}

// compareCandidates orders links by descending priority, and then by ticket.
func compareCandidates(a, b candidate) int {
	return cmp.Or(cmp.Compare(b.priority, a.priority), cmp.Compare(a.turn, b.turn))
}

func earlier(a, b candidate) candidate {
	if compareCandidates(b, a) < 0 {
		return b
	}
	return a
}

// inThisWrite returns the priority that counts for a link in the current write.
func (c *Conn) inThisWrite(priority int) int {
	if c.writes%agingInterval == 0 && priority < ControlPriority {
		return defaultPriority
	}
	return priority
}

func (e *Endpoint) canSend() bool {
	return e.ticket != 0 && e.link != nil && e.session.remoteIncomingWindow > 0
}

// serveRound gives each link a turn, and reports whether another round is due.
func serveRound(o *Output, links []candidate) (again bool) {
	for i, l := range links {
		if o.Full() {
			return false
		}
		if !l.canSend() {
			continue
		}
		if l.group != nil {
			for _, other := range links[i+1:] {
				if other.group == l.group && other.ticket != 0 {
					other.takeTicket()
				}
			}
		}
		l.ticket = 0
		if l.link.(Sending).WriteTransfers(o, quantum) {
			l.takeTicket()
			again = true
		}
	}
	return again
}
