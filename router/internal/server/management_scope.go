package server

import (
	"sluice/router/control/config"
	"sluice/router/wire"
)

// managementScope returns the value of wire.PropManagement for a connection that has been admitted, or "" to omit it. A tool
// asks on a second connection, so the policy must have room for that.
func (s *Server) managementScope(c *connection) string {
	if !c.In || c.Role != config.RoleNormal {
		return ""
	}
	own, others := c.Handler.Principal().ManagementReach()
	switch {
	case !own || (c.guest != nil && c.guest.NearLimit()):
		return ""
	case !others || (s.Uplinks != nil && !s.Uplinks.MayManage()):
		return wire.ManagesRouter
	}
	return wire.ManagesMesh
}
