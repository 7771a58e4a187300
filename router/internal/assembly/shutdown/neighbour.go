package shutdown

import (
	"cmp"
	"math"
	"slices"
	"time"

	"sluice/links"
)

// Jobs that have been sent cannot be moved to another line without repeating them. So a router with several neighbours gives each
// a window, as in the slow start of TCP, which keeps a slow line from getting more jobs than it can carry in the remaining time.

const (
	// firstWindow takes two seconds on a slow line.
	firstWindow = 2 * slowLine
	// windowGrowth multiplies the bytes that a neighbour has answered in the course of one offer.
	windowGrowth = 4
	// promptAnswer is the time, besides the round trip, within which an answer says too little about the rate of the line.
	promptAnswer = 250 * time.Millisecond
)

// A neighbour is a connected interior router that takes jobs over.
type neighbour struct {
	way      *links.Way
	offered  int64   // bytes, of all queues
	answered int64   // the part of offered that has been taken or has come back
	window   int64   // limits the unanswered bytes
	rate     float64 // bytes per second; 0 while the answers are prompt

	// As of the latest poll.
	limit int64 // for the unanswered bytes
	slow  bool  // its line alone cannot carry the unfinished jobs in time
}

// updateNeighbours returns the neighbours behind ways. The known ones keep their order, so that a queue stays with its neighbour.
// New ones follow, the nearest first.
func updateNeighbours(known []*neighbour, ways []*links.Way) []*neighbour {
	ways = slices.DeleteFunc(slices.Clone(ways), func(w *links.Way) bool { return w.NewHeir(0, false) == nil })
	known = slices.DeleteFunc(known, func(n *neighbour) bool { return !slices.Contains(ways, n.way) })
	slices.SortStableFunc(ways, func(a, b *links.Way) int { return cmp.Compare(a.Conn.RTT(), b.Conn.RTT()) })
	for _, w := range ways {
		if !slices.ContainsFunc(known, func(n *neighbour) bool { return n.way == w }) {
			known = append(known, &neighbour{way: w, window: firstWindow})
		}
	}
	return known
}

// room returns how many more bytes the neighbour may be offered.
func (n *neighbour) room() int64 { return n.limit - (n.offered - n.answered) }

// measure notes how long an offer has taken so far, beyond the round trip, and how many bytes of all queues have been answered in
// that time.
func (n *neighbour) measure(bytes int64, took time.Duration, answered bool) {
	if answered {
		n.window = max(n.window, windowGrowth*bytes)
	}
	rate := float64(bytes) / max(took, promptAnswer).Seconds()
	switch {
	case took > promptAnswer:
		n.rate = rate
	case n.rate > 0:
		n.rate = max(n.rate, rate)
	}
}

// plan sets limit and slow, given the bytes that no neighbour has been offered yet and the time that is left. A line gets only as
// much as it carries in half of that time, because its rate may fall.
func (n *neighbour) plan(bytes int64, left time.Duration, isOnly, isFinal bool) {
	capacity := int64(n.rate * left.Seconds())
	n.slow = n.rate > 0 && capacity < bytes+n.offered-n.answered
	switch {
	case isOnly, isFinal && n.rate == 0:
		n.limit = math.MaxInt64
	case n.rate == 0:
		n.limit = n.window
	default:
		n.limit = max(min(n.window, capacity/2), 1)
	}
}
