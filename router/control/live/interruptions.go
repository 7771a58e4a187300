package live

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/mesh"
)

const (
	// restartTime is how long the routers behind one that has shut down cleanly may be out of reach.
	restartTime = 20 * time.Second
	// maxInterrupted is the maximum number of peers that are remembered, and maxInterruptions the maximum number of
	// interruptions for each peer.
	maxInterrupted   = 1024
	maxInterruptions = 1000
)

// interruptions remembers how connections to routers and brokers have ended. It is guarded by State.mu.
type interruptions struct {
	byPeer  map[string]problems.Interruptions
	stopped map[string]time.Time // by connector name, when the router at its other end shut down cleanly

	routed    map[string]bool // the IDs of the routers that had a route at the last sample
	departure time.Time       // when a router last left the mesh cleanly
}

// note records an interruption of the connection to a peer, which was last known to be working at the time up. It ignores
// the interruption unless up is after the previous interruption, so that one outage counts once: several connections break
// together, and a stalled connection is closed later.
func (h *interruptions) note(peer string, router bool, why string, up, now time.Time) {
	e, known := h.byPeer[peer]
	switch {
	case !known && len(h.byPeer) >= maxInterrupted:
		return
	case !known:
		e.Router = router
	case !up.After(e.Times[len(e.Times)-1]):
		return
	}
	e.Times = append(e.Times[max(len(e.Times)+1-maxInterruptions, 0):], now)
	e.Why = why
	h.byPeer[peer] = e
}

func (h *interruptions) expire(now time.Time) {
	for peer, e := range h.byPeer {
		recent := slices.IndexFunc(e.Times, func(t time.Time) bool { return now.Sub(t) < problems.FlapWindow })
		if recent < 0 {
			delete(h.byPeer, peer)
			continue
		}
		e.Times = e.Times[recent:]
		h.byPeer[peer] = e
	}
	maps.DeleteFunc(h.stopped, func(_ string, t time.Time) bool { return now.Sub(t) >= problems.MaintenanceTime })
}

// Closed records why a connection has ended while the router keeps running. The cause may be nil.
func (st *State) Closed(c *Connection, cause *transport.CloseCause) {
	why := ""
	if cause != nil && cause.Err != nil {
		why = cause.Err.Description
	}
	switch {
	case cause == nil || !cause.Remote:
		st.noteAbsentEdge(c, false)
	case strings.Contains(why, problems.ShuttingDown):
		st.noteAbsentEdge(c, true)
	}
	router := c.Role.BetweenRouters()
	if !c.Opened || (!router && c.Role != config.RoleRouteContainer) {
		return
	}
	broken, now, h := cause == nil || cause.Lost, time.Now(), &st.interruptions
	st.mu.Lock()
	defer st.mu.Unlock()
	if router && c.Connector != nil {
		delete(h.stopped, c.Connector.Name)
		if !broken && strings.Contains(why, problems.ShuttingDown) {
			h.stopped[c.Connector.Name] = now
		}
	}
	if why == "" {
		why = amqp.SocketClosed
	}
	if peer := problems.Short(c.Handler.Container); broken || containsAny(why, "silent", "has not responded", "idle time-out") {
		h.note(peer, router, problems.Short(why), c.Started, now)
	}
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// sampleMesh notes neighbours that are silent, and routers that have left cleanly. It is called at least once a second.
func (st *State) sampleMesh(now time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	h := &st.interruptions
	h.expire(now)
	if st.Network == nil {
		return
	}
	status := st.Network.Status()
	interval := cmp.Or(st.Router.HelloInterval, time.Second)
	for _, n := range status.Neighbors {
		if !n.Heard.IsZero() && now.Sub(n.Heard) > cmp.Or(st.Router.HelloMaxAge, 3*interval)+interval {
			h.note(problems.Short(n.ID), true, "no HELLO arrived within helloMaxAgeSeconds", n.Heard, now)
		}
	}
	known := make(map[string]bool, len(status.Routers))
	for i := range status.Routers {
		known[status.Routers[i].ID] = true
	}
	for id := range h.routed {
		if !known[id] && !slices.ContainsFunc(status.Lost, func(l mesh.Lost) bool { return l.ID == id }) {
			h.departure = now
		}
	}
	h.routed = known
}

// behindRestart reports whether a router was lost a moment ago, at about the time when another router shut down cleanly. The
// route to the lost router then probably led through that router.
func (st *State) behindRestart(l mesh.Lost, now time.Time) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return now.Sub(l.Since) < restartTime && l.Since.Sub(st.interruptions.departure).Abs() < 2*time.Second
}
