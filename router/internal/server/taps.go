package server

import (
	"sluice/router/access"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/policy"
	"sluice/router/peer/find"
	"sluice/router/peer/tap"
)

func (s *Server) newTaps() *tap.Taps {
	return &tap.Taps{
		Identity: s.shared.Identity, Start: s.Tasks.Go, Decide: s.decideTap, Routers: s.routerIDs, LinkRouted: s.linkRouted,
		Finder: find.NewRouter(s.shared.Identity.ID, s.shared.Table, s.state.Spool, s.searchedConnections), Absent: s.absentRouters, CutOff: s.isCutOff,
		HasPolicy: func() bool { return s.Policy.Rules().Enabled() },
		Audit:     s.logs.Logger(logging.Policy), RefusalLines: s.logs.Throttle(logging.Policy, "tap refused"),
	}
}

// tapPeer returns the handler of a connection, which adds taps to c.Handler.
func (s *Server) tapPeer(c *connection) *tap.Peer {
	p := &tap.Peer{Connection: c.Handler, Taps: s.taps, Caller: func() tap.Caller { return s.tapCaller(c) }}
	switch {
	case c.Role == config.RoleEdge && s.Uplinks == nil:
		p.Kind = tap.Edge
	case c.Role.BetweenRouters():
		p.Kind = tap.Interior
	}
	return p
}

// tapCaller describes the peer that requests a tap, for other routers. The peer counts as anonymous on a connector's
// connection, and also, at a site, on a listener that is not from the configuration files (for the reason given at
// screenRequests).
func (s *Server) tapCaller(c *connection) tap.Caller {
	caller := c.caller(c.Handler.User, c.Driver.Conn().Remote())
	if (s.IsSite() && c.acceptedBy != nil && !c.acceptedBy.fromFile) || !c.In {
		caller = policy.Caller{User: access.Anonymous, Vhost: caller.Vhost, Host: caller.Host}
	}
	return tap.Caller{User: caller.User, Alias: caller.Alias, Groups: caller.Groups, Vhost: caller.Vhost, Host: caller.Host}
}

// decideTap applies the policy to the caller of a tap. It is the value of tap.Taps.Decide.
func (s *Server) decideTap(c tap.Caller) (_ access.Principal, enabled bool, refusal string) {
	rules := s.Policy.Rules()
	p, d := rules.Admit(policy.Caller{User: c.User, Alias: c.Alias, Groups: c.Groups, Vhost: c.Vhost, Host: c.Host})
	if d.Refused != "" {
		refusal = "its policy does not admit the user or the user's edge router"
	}
	return p, rules.Enabled(), refusal
}

func (s *Server) routerIDs() (ids []string) {
	if n := s.state.Network; n != nil {
		for _, r := range n.Status().Routers {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// linkRouted reports whether a link route may apply to an address or pattern. It is the value of tap.Taps.LinkRouted.
func (s *Server) linkRouted(text string, pattern bool) bool {
	routes := s.shared.Routes
	if pattern {
		own, others := routes.Counts()
		return own+others > 0
	}
	in, _ := routes.Lookup(text, true)
	out, _ := routes.Lookup(text, false)
	return in || out
}
