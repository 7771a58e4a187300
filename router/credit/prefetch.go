package credit

import (
	"slices"

	"sluice/buffers"
)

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

// Expected is how many messages other routers have for the receivers here, waiting or on their way,
// with their highest priority and the longest round-trip time to those routers.
func (s *Supply) Expected() (n int, priority uint8, rtt int64) {
	for _, a := range s.ledgers {
		if k := int(a.want) + max(a.out()-int(a.idle), 0); k > 0 {
			n, priority, rtt = n+k, max(priority, a.priority), max(rtt, a.router.Trip())
		}
	}
	return n, priority, rtt
}

// Stored tells whether other routers have messages for the receivers here only from brokers.
func (s *Supply) Stored() bool {
	return len(s.ledgers) > 0 && !slices.ContainsFunc(s.ledgers, func(a *ledgerHere) bool { return !a.stored })
}

// Trip is the longest round-trip time to a router that has had messages for the receivers here.
func (s *Supply) Trip() (rtt int64) {
	for _, a := range s.ledgers {
		rtt = max(rtt, a.router.Trip())
	}
	return rtt
}
