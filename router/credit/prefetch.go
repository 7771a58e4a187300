package credit

import "sluice/buffers"

// A Prefetch is A of the package comment for one link of an edge connection, which carries its
// credit in flow frames instead of records.
type Prefetch struct{ speed speed }

// Took tells that n of the link's messages have found a destination.
func (p *Prefetch) Took(now, rtt int64, n int) { p.speed.add(now, int32(n), max(rtt, shortestTrip)) }

// Size is how many messages beyond free, the free credit of the destinations, the link may bring.
// Rate is the sum of their Pace.Rate.
func (p *Prefetch) Size(now, rtt int64, rate float64, free int) int {
	limit := mostAhead
	if rtt >= buffers.LongRTT {
		limit = maxAhead
	}
	return ahead(rtt, rate, p.speed.per(now, max(rtt, shortestTrip)), free, limit)
}

// Backlog is how many messages other routers have for the receivers here, waiting or on their way,
// with their highest priority.
func (s *Supply) Backlog() (n int, priority uint8) { return s.expected.Messages, s.expected.Priority() }

// Expected is Backlog with the longest round-trip time to those routers, which takes a look at each.
func (s *Supply) Expected() (n int, priority uint8, rtt int64) {
	if n, priority = s.Backlog(); n == 0 {
		return 0, 0, 0
	}
	for a := range s.ledgers.All {
		if a.expected() > 0 {
			rtt = max(rtt, a.router.Trip())
		}
	}
	return n, priority, rtt
}

// Stored tells whether other routers have messages for the receivers here only from brokers.
func (s *Supply) Stored() bool { return s.stored > 0 && s.stored == s.ledgers.Len() }

// Trip is the longest round-trip time to a router that has had messages for the receivers here.
func (s *Supply) Trip() (rtt int64) {
	for a := range s.ledgers.All {
		rtt = max(rtt, a.router.Trip())
	}
	return rtt
}
