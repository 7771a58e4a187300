package network

import (
	"slices"
	"time"

	"sluice/router/control/mesh"
	"sluice/router/control/mesh/omitted"
	"sluice/router/peer/trunk"
)

// Status is what management shows of the network. It does not change.
type Status struct {
	Self      string
	Joined    bool // a neighbour has been there, and what the mesh knows was in force in the table
	Learning  bool // a connected router is no neighbour yet, or the addresses of some router are not in force yet
	Radius    int
	Neighbors []NeighborStatus
	Routers   []mesh.Route
	Lost      []mesh.Lost
	Stopped   []mesh.Lost
	Addresses int             // remote ones
	Omitted   []omitted.Group // what waits for room
}

// NeighborStatus is the state of a neighbour router.
type NeighborStatus struct {
	ID             string
	Cost           int
	Heard          time.Time      // its last HELLO
	Trunks         []*trunk.Trunk // the connections to it
	Sent, Received uint64         // routing messages
	Lost           uint64         // routing messages that could not be sent
}

// Status returns the state of the network of about now.
func (n *Network) Status() *Status { return n.status.Load() }

// Watch has the status made anew after each round of Run, and f called then, until stop is called. There is one watcher at
// a time, and f must not block.
func (n *Network) Watch(f func()) (stop func()) {
	n.watcher.Store(&f)
	n.poke()
	return func() { n.watcher.Store(nil) }
}

// reportInterval is how old the numbers of messages may be, in a network in which something happens.
const reportInterval = 250 * time.Millisecond

// report makes the status anew, if there is more to tell than some messages. The argument applied says that the table
// has all addresses that the engine knows.
func (n *Network) report(now time.Time, applied bool) {
	watcher := n.watcher.Load()
	last, lost, leftOut := n.status.Load(), n.engine.Lost(), slices.Concat(n.engine.Omitted(), n.summaries.omitted(), n.memory.omitted(now))
	unchanged := n.reported.routes == n.routes && slices.Equal(last.Lost, lost) && slices.Equal(last.Omitted, leftOut)
	unchanged = unchanged && slices.Equal(last.Stopped, n.engine.Stopped())
	if watcher == nil && last.Joined && unchanged && now.Sub(n.reported.at) < reportInterval {
		return
	}
	n.reported.routes, n.reported.at = n.routes, now
	s := &Status{Self: n.cfg.Engine.ID, Joined: last.Joined, Addresses: len(n.reach) + n.dormant.count, Lost: lost, Omitted: leftOut}
	s.Stopped = n.engine.Stopped()
	inUse := 0 // trunks that lead to neighbours
	if r := n.routes; r != nil {
		s.Radius, s.Routers = r.Radius, r.Routers
		s.Addresses -= len(r.Routers)
		for i := range r.Neighbors {
			nb := &r.Neighbors[i]
			st := NeighborStatus{ID: nb.ID, Cost: nb.Cost}
			for _, id := range nb.Links {
				if p := n.trunks[id]; p != nil {
					inUse++
					st.Sent += p.sent
					st.Received += p.received
					st.Lost += p.lost
					st.Trunks = append(st.Trunks, p.trunk)
					if p.heard.After(st.Heard) {
						st.Heard = p.heard
					}
				}
			}
			s.Neighbors = append(s.Neighbors, st)
		}
	}
	inForce := len(s.Neighbors) > 0 && applied && !n.engine.Calculating() && n.engine.Unknown() == 0
	s.Joined = s.Joined || inForce
	s.Learning = len(n.trunks) > 0 && (!inForce || inUse < len(n.trunks))
	n.status.Store(s)
	if watcher != nil {
		(*watcher)()
	}
}
