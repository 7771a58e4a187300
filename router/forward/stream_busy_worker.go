package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// A worker that is in the middle of a slow stream can take nothing else, whatever its credit. Where workers at
// other routers compete, its credit is set aside until that message ends. Messages then stay at their routers,
// or go back there, as for any worker without credit.

// occupiedSweeps is how many sweeps in a row must find a worker in the middle of a stream.
const occupiedSweeps = 2

func (s *Destination) occupied() bool { return s.midStream >= occupiedSweeps }

// sweepStreams implements distributor.
func (anycast) sweepStreams(a lockedAddress) (changed bool, blocked []*links.Sender) {
	if !a.senders.streamed {
		return false, nil
	}
	contested := a.contested(nil)
	for _, s := range a.dests.list {
		was, sweeps := s.occupied(), uint8(0)
		if contested && s.isClient() && s.AwaitComplete() {
			sweeps = min(s.midStream+1, occupiedSweeps)
		}
		s.setMidStream(sweeps)
		changed = changed || was != s.occupied()
	}
	return changed, a.dests.partial()
}

// checkOccupied is for a worker whose link has room.
func (s *Destination) checkOccupied(by *transport.Conn) {
	if s.midStream == 0 || s.AwaitComplete() {
		return
	}
	was := s.occupied()
	s.setMidStream(0)
	if was {
		s.address.held().remote.credited(s, s.left(), by)
	}
}

func (s *Destination) setMidStream(sweeps uint8) {
	if sweeps == s.midStream {
		return
	}
	before := s.left()
	s.midStream = sweeps
	s.recount(before)
	if s.left() < before {
		s.address.held().remote.creditFell()
	}
}

// contested reports whether workers at other routers may take what is in q; with nil, any messages.
func (a lockedAddress) contested(q *queue) bool {
	shared := a.remote.sourcesHaveOthers()
	if q != nil {
		shared = q.source != nil && q.source.counted.shared
	}
	return shared ||
		len(a.dests.list) > 1 && slices.ContainsFunc(a.dests.list, (*Destination).isRouter)
}

func (s *Destination) isRouter() bool { return !s.isClient() }
