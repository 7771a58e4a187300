package server

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/peer/admission"
	"sluice/router/peer/find"
)

// A searchedConnection implements find.Connection.
type searchedConnection struct{ *live.Connection }

func (c searchedConnection) Do(f func(*transport.Conn)) { c.Driver.Do(f) }

func (c searchedConnection) Tenant() string { return string(c.Handler.Tenant) }

func (c searchedConnection) Uncommitted(visit func(links.HeldCopy)) {
	if client, ok := c.Peer().(*admission.Client); ok {
		client.Uncommitted(func(held links.HeldCopy, _ int64) { visit(held) })
	}
}

func (s *Server) searchedConnections() (list []find.Connection) {
	for _, c := range s.state.All() {
		list = append(list, searchedConnection{c})
	}
	return list
}

// absentRouters is the value of tap.Taps.Absent. A router that has stopped cleanly may still have jobs on its disk.
func (s *Server) absentRouters() []string {
	ids := s.state.UnreachableRouters()
	for _, r := range s.state.StoppedRouters() {
		ids = append(ids, r.ID)
	}
	return ids
}

// isCutOff is the value of tap.Taps.CutOff.
func (s *Server) isCutOff() bool {
	if agent := s.state.Agent; agent != nil {
		return agent.Status().Active == 0
	}
	leadsToMesh := func(c *config.Connector) bool { return c.Role == config.RoleInterRouter }
	return s.state.Network != nil && len(s.state.Network.Status().Neighbors) == 0 && s.Store.Connectors.Where(leadsToMesh) != nil
}
