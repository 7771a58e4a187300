package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// A worker (a receiver of a balanced or closest address) that is in the middle of a message which arrives slowly can take
// nothing else, whatever its credit. If workers at other routers compete for the messages, this worker is marked as
// occupied, and its credit is set aside until that message ends. Other messages then stay at their routers, or go back
// there, as they do for any worker without credit.
//
// The state is Destination.midStream. Everything here needs the lock of the address.

// occupiedSweeps is how many consecutive sweeps must find a worker in the middle of a message before it counts as occupied.
const occupiedSweeps = 2

func (s *Destination) occupied() bool { return s.midStream >= occupiedSweeps }

// sweepStreams implements distributor.
func (anycast) sweepStreams(a lockedAddress) (changed bool, blocked []*links.Sender) {
	if !a.senders.streamed {
		return false, nil
	}
	contested := a.contested(nil)
	for _, dest := range a.dests.list {
		was := dest.occupied()
		sweeps := uint8(0)
		if contested && dest.isClient() && dest.AwaitComplete() {
			sweeps = min(dest.midStream+1, occupiedSweeps)
		}
		dest.setMidStream(sweeps)
		changed = changed || was != dest.occupied()
	}
	return changed, a.dests.partial()
}

// checkOccupied is called when the link of s has room. If the incomplete message has ended, it restores the credit of s.
func (s *Destination) checkOccupied(by *transport.Conn) {
	if s.midStream == 0 || s.AwaitComplete() {
		return
	}
	was := s.occupied()
	s.setMidStream(0)
	if was {
		s.address.held().remote.noteCredit(s, s.left(), by)
	}
}

// setMidStream sets the number of consecutive sweeps that have found s in the middle of a message, and updates the address's
// total of credit.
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

// contested reports whether workers at other routers may take the messages in q. If q is nil, it reports whether they may
// take any messages of the address.
func (a lockedAddress) contested(q *queue) bool {
	shared := a.remote.sourcesHaveOthers()
	if q != nil {
		shared = q.source != nil && q.source.counted.shared
	}
	return shared ||
		(len(a.dests.list) > 1 && slices.ContainsFunc(a.dests.list, (*Destination).leadsToRouter))
}
