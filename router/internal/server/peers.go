package server

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/broker/transaction"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/peer/admission"
	"sluice/router/peer/drift"
	"sluice/router/peer/edges"
	"sluice/router/peer/trunk"
	"sluice/router/peer/uplink"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// peers maps each role to the function that creates the admission.Peer for a connection. The functions for routers also add
// capabilities and properties to this router's open.
var peers = map[config.Role]func(*Server, *connection, *transport.Config, *config.Limits) admission.Peer{
	config.RoleNormal:         (*Server).client,
	config.RoleRouteContainer: (*Server).client,
	config.RoleInterRouter:    (*Server).trunk,
	config.RoleEdge:           (*Server).edge,
}

// client creates the peer for a client or broker, which sends to addresses and receives from them.
func (s *Server) client(c *connection, _ *transport.Config, l *config.Limits) admission.Peer {
	believe := links.BelieveTo
	annotate := links.AnnotateAll
	if l.StripAnnotations.In() {
		believe = links.BelieveNone
	}
	if l.StripAnnotations.Out() {
		annotate = links.AnnotateNone
	}
	peer := links.ClientPeer(s.cfg.ID, believe, annotate)
	peer.Broker = c.Role == config.RoleRouteContainer
	budgets := s.budgets(l)
	if l.LogMessages.Has("message-id") {
		budgets.Log = live.NewMessageLog(s.logs, c.name())
	}
	client := admission.NewClient(s.shared, budgets, peer, links.Endpoint)
	client.AllowTransactions(l.LocalTransactions, transaction.Limits{Timeout: l.TransactionTimeout, Bytes: l.MaxTransactionBytes})
	return client
}

// trunk creates the peer for another interior router.
func (s *Server) trunk(c *connection, cfg *transport.Config, l *config.Limits) admission.Peer {
	c.openAsRouter(cfg, wire.TrunkCapabilities)
	return &trunk.Trunk{
		Router: s.shared, ID: c.ID, Cost: c.cost, Network: s.state.Network, Picture: s.state.Network.Picture(), Exchange: s.state.Exchange,
		Budgets: s.budgets(l), Connects: cfg.Client, VerifiedID: c.verifiesID(),
	}
}

// edge creates the peer for an edge connection: the uplink at an edge router, or the edge router at an interior router.
func (s *Server) edge(c *connection, cfg *transport.Config, l *config.Limits) admission.Peer {
	if s.Uplinks != nil {
		c.openAsRouter(cfg, wire.EdgeCapabilities)
		c.say(wire.PropInstance, uint64(clock.At(s.state.Started)))
		if s.cfg.Transient {
			c.say(wire.PropTransient, true)
		}
		return &uplink.Uplink{Shared: s.Uplinks, ID: c.ID, Budgets: s.budgets(l)}
	}
	c.openAsRouter(cfg, wire.HubCapabilities)
	return &edges.Edge{Address: c.Host, Edges: s.state.Edges, Budgets: s.budgets(l)}
}

// openAsRouter adds the capabilities and properties of a connection between routers to this router's open. The extensions of
// sluice are only offered: no router looks for them among the desired capabilities, and the frame has to fit into 512 bytes.
func (c *connection) openAsRouter(cfg *transport.Config, extensions []amqp.Symbol) {
	cfg.DesiredCapabilities = []amqp.Symbol{qd.CapRelay, qd.CapStreaming}
	cfg.OfferedCapabilities = slices.Concat(cfg.DesiredCapabilities, extensions)
	c.say(qd.PropAnnotations, int32(1))
	c.say(wire.PropProtocol, wire.Protocol)
}

// siteDriftGrace is the time in which the configuration of "sluice mesh" reaches all sites.
const siteDriftGrace = 5 * time.Second

// offerRules lets another router compare its settings with this one's. It returns nil for other peers.
func (s *Server) offerRules(c *connection) *drift.Peer {
	if !c.Role.BetweenRouters() {
		return nil
	}
	o := drift.PeerOptions{SelfEdge: s.shared.Identity.Edge, Edge: c.Role == config.RoleEdge, Restricted: func() bool { return c.Handler.Principal().Restricted() }}
	o.Tenant = func() string { return string(c.Handler.Principal().Tenant) }
	if c.isSite() {
		o.Grace = siteDriftGrace
	}
	p, properties := s.shared.Drift.NewPeer(o)
	c.properties = append(c.properties, properties...)
	return p
}

// say adds a property to this router's open.
func (c *connection) say(key amqp.Symbol, value any) {
	c.properties = append(c.properties, encoding.MapEntry{Key: key, Value: value})
}

// fallbackBytes replaces a byte limit that a Go program has left at zero, with which no message would pass.
const fallbackBytes = 512 << 10

// budgets returns the budgets for links that follow from the limits of a listener or connector.
func (s *Server) budgets(l *config.Limits) links.Budgets {
	most := uint32(0)
	if !l.FixedWindows().LinkCapacity {
		most = config.MostLinkCapacity
	}
	return links.Budgets{
		Trace:          s.Tracer,
		Tap:            &s.taps.Switch,
		Capacity:       uint32(cmp.Or(l.LinkCapacity, config.DefaultLinkCapacity)),
		MostCapacity:   most,
		InitialCredit:  uint32(l.InitialCredit),
		LinkBytes:      cmp.Or(l.LinkBytes, fallbackBytes),
		TuneBytes:      !l.FixedWindows().LinkBytes,
		UnboundBytes:   l.UnboundBytes,
		OutgoingHigh:   cmp.Or(l.OutgoingHigh, fallbackBytes),
		OutgoingLow:    l.OutgoingLow,
		MaxMessageSize: l.MaxMessageSize,
	}
}
