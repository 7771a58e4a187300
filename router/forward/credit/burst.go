package credit

import "sluice/buffers"

// A burst is a sequence of messages that this router sends to a peer sluice router without credit. Asking for credit costs a
// round trip, which matters on a long path. If one router has all the receivers of an address, no other destination could
// take the messages, so they may be sent there at once, within the limits below and on the conditions of
// forward/credit_burst.go. Once a backlog forms, credit is required until the backlog has cleared.
//
// A Supply is the other end: it shares the credit of an address's local receivers among the routers that have messages.
//
// Times are in nanoseconds. A Burst and a Supply are guarded by the lock of their address. The total for all addresses,
// Router.burst, is atomic.
const (
	// A message may be sent in a burst only if that leaves its address with at most burstMessages and burstBytes in flight.
	burstMessages = 256
	burstBytes    = minWindow
	// routerBurstBytes limits the sum of the bursts of all addresses to one router.
	routerBurstBytes = 16 << 20
)

// FitsBurst reports whether the given numbers of messages and bytes in flight are within the burst limits of an address.
func FitsBurst(messages uint32, bytes int64) bool {
	return messages <= burstMessages && bytes <= burstBytes
}

// Contested reports whether a router other than r is waiting for credit.
func (s *Supply) Contested(r *Router) bool {
	return s.heap.Len() > 1 || (s.heap.Len() == 1 && s.heap.first().router != r)
}

// Outranks reports whether a burst from r is queued here, and any router has announced messages of a higher priority
// than the given one, which is that of the burst. The burst must then not take the credit that was granted for those
// messages.
func (s *Supply) Outranks(r *Router, priority uint8) bool {
	if s.burst == 0 || s.expected.Priority() <= priority {
		return false
	}
	a := s.find(r)
	return a != nil && a.burst
}

// BurstLimit returns how many messages and bytes an address may have in flight to r without credit, over a path with the
// given round-trip time. Both are 0 if the path is short, or if the bursts of all addresses have reached routerBurstBytes.
func (r *Router) BurstLimit(rtt int64) (messages int, bytes int64) {
	if rtt < buffers.LongRTT || r.burst.Load() >= routerBurstBytes {
		return 0, 0
	}
	return burstMessages, burstBytes
}

// A Burst tracks the messages that one address has sent to one router without credit. It works without a ledger (a credit
// account with that router).
type Burst struct {
	bytes  int32  // bytes that the address has added to Router.burst
	done   uint32 // the count of outcomes at the last call of Responsive
	doneAt int64  // when Responsive last saw that count change, or nothing in flight; 0 before the first call
}

// Responsive reports whether outcomes still arrive from r. If they do not, the path may be dead, and further messages are
// safer at this router. The argument done counts the outcomes so far, load is the number of messages without an outcome,
// and rtt is a lower bound of the round-trip time.
func (b *Burst) Responsive(r *Router, now, rtt int64, done, load uint32) bool {
	if done != b.done || b.doneAt == 0 || load == 0 {
		b.done = done
		b.doneAt = now
		return true
	}
	return now-b.doneAt < max(r.patience(), 3*rtt)
}

// Charge adds bytes that were sent without credit to the burst total of r. The address's part of that total is capped at
// burstBytes and at underWay, its bytes without an outcome. A call with bytes == 0 therefore only releases the bytes whose
// outcomes have arrived.
func (b *Burst) Charge(r *Router, bytes, underWay int64) {
	if n := int32(min(int64(b.bytes)+bytes, underWay, burstBytes)); n != b.bytes {
		r.burst.Add(int64(n - b.bytes))
		b.bytes = n
	}
}

// Charged reports whether the burst still counts in the router's total, so that a later call of Charge has to release it.
func (b *Burst) Charged() bool { return b.bytes != 0 }
