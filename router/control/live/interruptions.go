package live

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/router/control/mesh"
)

const (
	// A connection flaps while it has been interrupted flapCount times within flapWindow.
	flapCount  = 3
	flapWindow = 5 * time.Minute
	// maintenanceTime is how long a router may stay away after a clean shutdown.
	maintenanceTime = 10 * time.Minute
	// restartTime is how long the routers behind it may be out of reach.
	restartTime = 20 * time.Second
	// maxInterrupted bounds the peers that are remembered, and maxInterruptions the times for each.
	maxInterrupted   = 1024
	maxInterruptions = 1000
)

// interruptions remembers how connections to routers and brokers have ended. It is guarded by State.mu.
type interruptions struct {
	byPeer  map[string]*interrupted
	stopped map[string]time.Time // by connector, when its router shut down cleanly

	routed    map[string]bool // the routers of the last sample
	departure time.Time       // when one last left cleanly
}

type interrupted struct {
	times  []time.Time
	why    string // the last time
	router bool
}

// note counts an interruption, unless the peer was last known to be up before the previous one: several connections
// break together, and a stalled one is closed later.
func (h *interruptions) note(peer string, router bool, why string, up, now time.Time) {
	e := h.byPeer[peer]
	switch {
	case e == nil && len(h.byPeer) >= maxInterrupted:
		return
	case e == nil:
		e = &interrupted{router: router}
		h.byPeer[peer] = e
	case !up.After(e.times[len(e.times)-1]):
		return
	}
	e.times, e.why = append(e.times[max(len(e.times)+1-maxInterruptions, 0):], now), why
}

func (h *interruptions) expire(now time.Time) {
	maps.DeleteFunc(h.byPeer, func(_ string, e *interrupted) bool {
		e.times = slices.DeleteFunc(e.times, func(t time.Time) bool { return now.Sub(t) >= flapWindow })
		return len(e.times) == 0
	})
	maps.DeleteFunc(h.stopped, func(_ string, t time.Time) bool { return now.Sub(t) >= maintenanceTime })
}

// Closed notes why a connection has ended while the router runs. Cause may be nil.
func (st *State) Closed(c *Connection, cause *transport.CloseCause) {
	if cause == nil || !cause.Remote {
		st.Vanished(c)
	}
	router := c.Role.BetweenRouters()
	if !c.Opened || !router && c.Role != config.RoleRouteContainer {
		return
	}
	why := ""
	if cause != nil && cause.Err != nil {
		why = cause.Err.Description
	}
	broken, now, h := cause == nil || cause.Lost, time.Now(), &st.interruptions
	st.mu.Lock()
	defer st.mu.Unlock()
	if router && c.Connector != nil {
		if delete(h.stopped, c.Connector.Name); !broken && strings.Contains(why, shuttingDown) {
			h.stopped[c.Connector.Name] = now
		}
	}
	if why == "" {
		why = amqp.SocketClosed
	}
	if peer := told(c.Handler.Container); broken || containsAny(why, "silent", "has not responded", "idle time-out") {
		h.note(peer, router, told(why), c.Started, now)
	}
}

// shuttingDown is in the error with which all releases close their connections at a clean shutdown.
const shuttingDown = "is shutting down"

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// sampleMesh notes neighbours that are silent, and routers that have left cleanly. It is called at least once a second.
func (st *State) sampleMesh(now time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	h := &st.interruptions
	if h.expire(now); st.Network == nil {
		return
	}
	status, interval := st.Network.Status(), cmp.Or(st.Router.HelloInterval, time.Second)
	for _, n := range status.Neighbors {
		if !n.Heard.IsZero() && now.Sub(n.Heard) > cmp.Or(st.Router.HelloMaxAge, 3*interval)+interval {
			h.note(told(n.ID), true, "no HELLO arrived within helloMaxAgeSeconds", n.Heard, now)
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

// behindRestart reports whether a router was lost a moment ago, just when another one shut down cleanly, which
// was probably the way to it.
func (st *State) behindRestart(l mesh.Lost, now time.Time) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return now.Sub(l.Since) < restartTime && l.Since.Sub(st.interruptions.departure).Abs() < 2*time.Second
}

func (f *finding) flapping() {
	var list []measure.Problem
	f.mu.Lock()
	for peer, e := range f.interruptions.byPeer {
		if len(e.times) >= flapCount {
			list = append(list, flappingProblem(f.Router.ID, peer, e))
		}
	}
	f.mu.Unlock()
	slices.SortFunc(list, func(a, b measure.Problem) int { return strings.Compare(a.Key, b.Key) })
	for i, p := range list {
		if i == mostProblems {
			f.others(p.Kind, len(list)-i, p.Since, "other connections of router "+f.Router.ID+" are flapping", p.Command)
			break
		}
		f.add(p)
	}
}

// flappingProblem has the same name and cause at both ends.
func flappingProblem(self, peer string, e *interrupted) measure.Problem {
	ends, other := min(told(self), peer)+" - "+max(told(self), peer), "broker"
	if e.router {
		other = "router"
	}
	return measure.Problem{
		Kind: measure.FlappingConnection, Type: "router", Entity: self, Name: ends, Key: peer, Peers: []string{peer}, Since: e.times[0],
		Cause: "flapping/" + ends,
		Text: fmt.Sprintf("the connection between router %s and %s %s broke or stalled %d times in the last five minutes (last: %s), which delays, releases or loses messages in flight",
			self, other, peer, len(e.times), e.why),
		Advice: "Check the network, proxies and CPU load between them. See each interruption", Command: "sluice stat log" + named(peer),
	}
}

// peerAbsent reports whether a connector fails only because nobody answers.
func peerAbsent(c *management.Connector) bool {
	return c.NoSuchHost || containsAny(c.Failure, shuttingDown, amqp.SocketClosed, "before the AMQP handshake",
		"connection refused", "connection reset", "no route to host", "i/o timeout")
}

// inMaintenance reports whether the router behind a connector has shut down cleanly a short while ago.
func (st *State) inMaintenance(connector string) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	_, stopped := st.interruptions.stopped[connector]
	return stopped
}

// routerCause is the measure.Problem.Cause of a router that cannot be reached.
func routerCause(id string) string { return causeOf("router", id) }
