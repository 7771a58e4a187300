package server

import (
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/internal/base/wire"
)

// managementScope returns the value of wire.PropManagement for a connection that has been admitted, or "" to omit it.
func (s *Server) managementScope(c *connection) string {
	p := c.Handler.Principal()
	if !c.In || c.Role != config.RoleNormal || p.Tenant != "" || p.Manage().Err != nil {
		return ""
	}
	for _, other := range []string{"_topo/0/any/", "_edge/any/"} {
		if p.Decide(access.Send, other+address.Management).Err != nil {
			return wire.ManagesRouter
		}
	}
	if s.Uplinks != nil && !s.Uplinks.MayManage() {
		return wire.ManagesRouter
	}
	return wire.ManagesMesh
}
