package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/router/base/platform"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/measure"
)

const (
	// FlapWindow is the period within which flapCount interruptions make a connection count as flapping.
	FlapWindow = 5 * time.Minute
	flapCount  = 3
	// MaintenanceTime is how long a router may stay away after a clean shutdown.
	MaintenanceTime = 10 * time.Minute
	// ShuttingDown is part of the error text with which all releases close their connections at a clean shutdown.
	ShuttingDown = "is shutting down"
)

// heldMessages returns a sentence that warns of the messages that a restart of this router would discard, or "" if there are
// none. It is appended to the problems in which this router may itself be cut off from the mesh.
func (s *Snapshot) heldMessages() string {
	if s.Waiting == 0 {
		return ""
	}
	return fmt.Sprintf(". Router %s holds %s, which a restart would discard", s.ID, Count(s.Waiting, "message"))
}

func lostRouters(s *Snapshot) (list []finding) {
	for _, l := range s.Lost {
		who := "router " + l.ID
		if l.Edge {
			who = "edge " + who
		}
		list = append(list, found(measure.Problem{
			Critical: true, Type: "router.node", Entity: "router.node/" + l.ID, Name: l.ID,
			Since: l.Since, Cause: routerCause(l.ID),
			Text: who + " is lost: it cannot be reached, and did not shut down cleanly" + s.heldMessages(),
			Advice: "Check its network, and start it if it has stopped. Restarting a running router discards the messages that wait there. " +
				"If it is gone for good, take it off the list of lost routers",
			Command: "sluice manage forget " + measure.Argument(l.ID), // the command reaches every router
		}))
	}
	return list
}

func noUplink(s *Snapshot) []finding {
	if !s.NoUplink {
		return nil
	}
	return s.aboutRouter(measure.Problem{
		Critical: true, Cause: uplinkCause(s.ID),
		Text:   "edge router " + s.ID + " has no connection to an interior router, and reaches only its own clients" + s.heldMessages(),
		Advice: "See why its connectors fail", Command: seeConnectors,
	})
}

func failingConnectors(s *Snapshot) (list []finding) {
	for i := range s.Connectors {
		c := &s.Connectors[i]
		action := "connect to"
		failure := c.Failure
		module := "CONN_MGR"
		if failure == "" {
			action = "exchange the mesh's CRL with"
			failure = c.CRLFailure
			module = "SERVER"
		}
		if failure == "" {
			continue
		}
		entity, name, to := c.Name, c.Name, c.Address()
		if name == "" {
			entity = config.Unnamed("connector", c.Host, c.Port)
			name = to
		} else {
			to += fmt.Sprintf(" (connector %q)", name)
		}
		cause := ""
		switch {
		case !routerAbsent(c):
		case !s.Stopped[entity].IsZero():
			continue
		case c.RemoteContainer != "":
			cause = routerCause(c.RemoteContainer)
		case len(c.PeerIDs) == 1:
			cause = routerCause(c.PeerIDs[0])
		}
		list = append(list, found(measure.Problem{
			Type: "connector", Entity: entity, Name: name, Peers: []string{c.Address()}, Cause: cause,
			Text:   fmt.Sprintf("router %s cannot %s %s: %s", s.ID, action, to, failure),
			Advice: "See its attempts", Command: s.here("sluice stat log " + module),
		}))
	}
	return list
}

// signsOfAbsence are parts of the errors that a connector gets when its peer is down or unreachable.
var signsOfAbsence = []string{
	ShuttingDown, amqp.SocketClosed, "before the AMQP handshake",
	"connection refused", "connection reset", "no route to host", "i/o timeout",
	platform.ErrConnRefused.Error(), platform.ErrConnReset.Error(), platform.ErrHostUnreachable.Error(), // Windows words them differently
}

// routerAbsent reports whether a connector to a router fails only because that router is down or unreachable.
func routerAbsent(c *management.Connector) bool {
	if !c.Role.BetweenRouters() || c.Failure == "" {
		return false
	}
	inFailure := func(sign string) bool { return strings.Contains(c.Failure, sign) }
	return c.NoSuchHost || slices.ContainsFunc(signsOfAbsence, inFailure)
}

func flappingConnections(s *Snapshot) (list []finding) {
	for peer, e := range s.Interruptions {
		if len(e.Times) < flapCount {
			continue
		}
		ends := min(Short(s.ID), peer) + " - " + max(Short(s.ID), peer) // the same text at both ends
		other := "broker"
		if e.Router {
			other = "router"
		}
		list = append(list, found(measure.Problem{
			Type: "router", Entity: s.ID, Name: ends, Key: peer, Peers: []string{peer},
			Since: e.Times[0], Cause: "flapping/" + ends,
			Text: fmt.Sprintf("the connection between router %s and %s %s broke or stalled %d times "+
				"in the last five minutes (last: %s), which delays, releases or loses messages in flight",
				s.ID, other, peer, len(e.Times), e.Why),
			Advice:  "Check the network, proxies and CPU load between them. See each interruption",
			Command: s.here(withPattern("sluice stat log", peer)),
		}))
	}
	return sortedByKey(list)
}

func failingAutoLinks(s *Snapshot) (list []finding) {
	for i := range s.AutoLinks {
		l := &s.AutoLinks[i]
		if l.Oper != "failed" {
			continue
		}
		id := fmt.Sprint(l.ID)
		list = append(list, found(measure.Problem{
			Critical: true, Type: "router.config.autoLink", Entity: id, Name: l.Address, Key: id,
			Text: fmt.Sprintf("the broker refuses the auto-link of router %s for address %q: %s",
				s.ID, l.Address, cmp.Or(l.LastError, "it gives no reason")),
			Advice: "See all auto-links", Command: s.here(seeAutoLinks),
		}))
	}
	return list
}

func brokerLimits(s *Snapshot) (list []finding) {
	for _, l := range s.BrokerLimits {
		id := fmt.Sprint(l.Connection)
		list = append(list, found(measure.Problem{
			Type: "connection", Connection: l.Connection, Name: Short(l.Broker), Key: "C" + id,
			Peers: []string{l.Broker}, Since: l.Since,
			Text:   fmt.Sprintf("router %s could not attach %s to %s", s.ID, Count(l.Links, "link"), l.Reason),
			Advice: "Raise the limit. See the connections to the broker", Command: s.here("sluice stat connections"),
		}))
	}
	return list
}
