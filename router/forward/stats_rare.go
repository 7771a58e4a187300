package forward

import "sync/atomic"

// A Counter selects one of the counts that stay zero at most addresses. An address allocates them when it first needs one.
type Counter uint8

// The counters. A message that is dropped is lost, and one that went back to its sender is only in SentBack.
const (
	DroppedNoDestination Counter = iota
	DroppedExpired
	DroppedSlow
	DroppedAstray // see Verdict
	DroppedUnread // see replies
	DroppedFailed // refused, or cut off on their way
	SentBack
	Redelivered
	GivenBack  // messages that other routers have sent here, and that no receiver here took
	TakenBack  // messages of this router that came back
	GateClosed // times that the high watermark was reached
	ToFallback // messages that have gone to the fallback address
	Unmatched  // messages that no receiver wanted; they are not lost

	// The rest are the counts of links that have ended. Attached links have their own.
	Accepted
	Rejected
	Released
	Modified
	Presettled
	TimedOut
	Delayed
	VeryDelayed
	DroppedPresettled

	counterCount
)

type rareCounts [counterCount]atomic.Uint64

// Count adds n to a counter.
func (s *Stats) Count(c Counter, n uint64) {
	if n == 0 {
		return
	}
	if s.rare.Load() == nil {
		s.rare.CompareAndSwap(nil, new(rareCounts))
	}
	s.rare.Load()[c].Add(n)
}

// Counted returns the value of a counter.
func (s *Stats) Counted(c Counter) uint64 {
	if rare := s.rare.Load(); rare != nil {
		return rare[c].Load()
	}
	return 0
}
