package credit

import "sluice/buffers"

// This file supports links whose credit follows that of an address's receivers, such as the links of an edge connection.
// Prefetch sizes their credit. A Supply grants the credit of the local receivers to other interior routers, and keeps a
// ledger (a credit account) for each. The Supply methods here describe the messages that those routers have. Both types are
// guarded by the lock of the address. Times are in nanoseconds.

// A Prefetch estimates how many messages the destinations of an address will take while a message is in transit on one
// incoming link of an edge connection. The link gets that much credit beyond the destinations' free credit. This is the
// term A of the package comment, for a link that carries its credit in flow frames instead of credit records.
type Prefetch struct{ speed speed }

// Took records that destinations have taken n of the link's messages.
func (p *Prefetch) Took(now, rtt int64, n int) { p.speed.add(now, int32(n), max(rtt, shortestTrip)) }

// Size returns how much credit the link may have beyond free, the free credit of the destinations. The argument rate is the
// sum of their Pace.Rate, in messages per nanosecond.
func (p *Prefetch) Size(now, rtt int64, rate float64, free int) int {
	limit := mostAhead
	if rtt >= buffers.LongRTT {
		limit = maxAhead
	}
	return ahead(rtt, rate, p.speed.per(now, max(rtt, shortestTrip)), free, limit)
}

// Backlog returns how many messages other routers have for the local receivers, queued there or in transit, and the highest
// priority among them.
func (s *Supply) Backlog() (n int, priority uint8) { return s.expected.Messages, s.expected.Priority() }

// Expected returns the number of messages that Backlog reports, and the longest round-trip time to a router that has such
// messages. Unlike Backlog, it may visit every ledger.
func (s *Supply) Expected() (n int, rtt int64) {
	n = s.expected.Messages
	if n == 0 {
		return 0, 0
	}
	for a := range s.ledgers.All {
		if a.expected() > 0 {
			rtt = max(rtt, a.router.Trip())
		}
	}
	return n, rtt
}

// Stored reports whether the supply has ledgers, and all of their routers have reported that their messages are at brokers.
func (s *Supply) Stored() bool { return s.stored > 0 && s.stored == s.ledgers.Len() }

// Trip returns the longest round-trip time to a router that has a ledger here, that is, a router that has had messages for
// the local receivers.
func (s *Supply) Trip() (rtt int64) {
	for a := range s.ledgers.All {
		rtt = max(rtt, a.router.Trip())
	}
	return rtt
}
