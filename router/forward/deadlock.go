package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// reportContention tells the senders of blocked streams what these wait for at the address, and whether
// they are in the way (links/deadlock.go). It is called under no lock.
func (a *Address) reportContention(now int64) {
	reports := links.Reports{}
	stopped := map[*Destination]*links.Receiver{}
	for _, d := range a.destinations() {
		if d.far() {
			continue
		}
		locked(d.Link(), func(*transport.Conn) {
			stopped[d] = d.Link().Stopped(now)
			if reports.AddQueued(d.Link(), d.obstacle(stopped[d])) && stopped[d] != nil {
				reports[stopped[d]] |= links.Occupies
			}
		})
	}
	a.mu.Lock()
	var obstacles links.Contention
	for _, d := range a.dests.list {
		obstacle := d.obstacle(stopped[d])
		obstacles |= obstacle
		for _, c := range d.backlog {
			reports.Add(c.Delivery(), obstacle)
		}
		// Multicast sources do not report their backlogs.
		if r := stopped[d]; r != nil && (len(d.backlog) > 0 || a.awaited() || a.multicast != nil && d.credit() <= 0 && len(a.metering.sources()) > 0) {
			reports[r] |= links.Occupies
		}
	}
	// What waits in a lane needs only one destination, so the one that is likeliest to take it counts.
	for _, c := range [...]links.Contention{links.BehindReceiver, links.BehindRouter} {
		if obstacles&c != 0 {
			obstacles = c
		}
	}
	for l := range a.waits.lanes {
		if l.count > 0 {
			for _, d := range slices.Concat(l.queues[:]...) {
				reports.Add(d, obstacles)
			}
		}
	}
	a.mu.Unlock()
	reports.Send(nil)
}

// obstacle is why messages wait for s. Stopped is the sender of a stream that has stopped on its link.
func (s *Destination) obstacle(stopped *links.Receiver) links.Contention {
	switch {
	case stopped != nil:
		return links.BehindStream
	case s.far() || s.side != nil:
		return links.BehindRouter
	}
	return links.BehindReceiver
}

// Contended hears of a stream that has stopped in the way of other messages.
func (a *Address) Contended(u links.Upload, now int64) {
	switch {
	case a.StallTimeout == 0:
	case u.AbortIfDeadlocked(now, a.StallTimeout):
		a.reportAbort(u)
	case a.topic != nil && !u.From.Peer().Router: // the routers of shared subscriptions leave that to this one
		a.abortIfStalled(u, now)
	}
}
