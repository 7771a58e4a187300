package live

import (
	"slices"
	"time"

	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/peer/admission"
)

// past is what connections have carried that have ended, so that nothing that is
// counted ever falls. It is guarded by State.mu, under which a connection is
// taken off the list, so that each counts once.
type past struct {
	all        measure.Peer
	classes    [classes]admission.Carried
	containers admission.Carried            // connections of role route-container
	neighbors  map[string]admission.Carried // by their ids
	peers      map[peerKey]*pastPeer
}

// classes is the number of classes of links.
const classes = 3

// A peerKey is what makes connections those of one peer.
type peerKey struct{ container, user, role string }

// A pastPeer is what the connections of a peer that have ended have carried.
type pastPeer struct {
	measure.Peer
	ended time.Time // the last one
}

const (
	// pastPeers is how many peers are known of whose connections have ended, and
	// pastTime for how long: as many and as long as it takes a scrape to see what
	// they did last.
	pastPeers = 1024
	// pastNeighbors is how many routers are known that have been neighbours: more
	// than there are.
	pastNeighbors = 1024
	// maxName is the most bytes of a name by which something is known.
	maxName  = 256
	pastTime = 5 * time.Minute
)

// end counts a connection that has ended. It is called with State.mu held.
func (p *past) end(c *Connection, now time.Time) {
	t := c.Carried()
	p.classes[c.Peer().Class()].Add(t)
	if c.Role == config.RoleRouteContainer {
		p.containers.Add(t)
	}
	if !c.Opened {
		return
	}
	key := c.peerKey()
	if n, known := p.neighbors[key.container]; c.Peer().Class() == links.RouterData && (known || len(p.neighbors) < pastNeighbors) {
		if p.neighbors == nil {
			p.neighbors = make(map[string]admission.Carried)
		}
		n.Add(t)
		p.neighbors[key.container] = n
	}
	one := measure.Peer{
		BytesIn: c.Driver.BytesIn.Load(), BytesOut: c.Driver.BytesOut.Load(),
		DeliveriesIn: t.In.Deliveries, DeliveriesOut: t.Out.Deliveries,
	}
	p.all.Add(&one)
	old := p.peers[key]
	if old == nil {
		if p.peers == nil {
			p.peers = make(map[peerKey]*pastPeer)
		}
		if len(p.peers) >= pastPeers {
			p.expire(now, func(peerKey) bool { return false })
		}
		old = &pastPeer{Peer: measure.Peer{Container: key.container, User: key.user, Role: key.role}}
		p.peers[key] = old
	}
	old.ended = now
	old.Add(&one)
}

// expire forgets peers that have been gone for long, or at least the half that
// has been gone for longest if there are too many. Those that are there, with other
// connections, are kept: what they count must not fall.
func (p *past) expire(now time.Time, there func(peerKey) bool) {
	var times []time.Time
	for key, old := range p.peers {
		if now.Sub(old.ended) > pastTime && !there(key) {
			delete(p.peers, key)
		} else {
			times = append(times, old.ended)
		}
	}
	if len(times) < pastPeers {
		return
	}
	slices.SortFunc(times, time.Time.Compare)
	for key, old := range p.peers {
		if !old.ended.After(times[pastPeers/2]) {
			delete(p.peers, key)
		}
	}
}

// peerKey is whose connection it is, which is known when it has been opened. Peers
// choose their names, and long ones are cut.
func (c *Connection) peerKey() peerKey {
	cut := func(name string) string { return name[:min(len(name), maxName)] }
	container := cut(c.Handler.Container)
	if !c.Role.BetweenRouters() { // routers are known by theirs
		container = measure.ContainerLabel(container)
	}
	return peerKey{container, cut(c.Handler.User), string(c.Role)}
}
