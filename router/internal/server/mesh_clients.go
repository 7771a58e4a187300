package server

import (
	"sluice/amqp"
	"sluice/router/internal/login"
)

// isMeshClient reports whether a client has logged in as a user of the mesh, or with any certificate of its CA.
// That includes a site's: at a listener for clients, it is no administrator.
func (s *Server) isMeshClient(c *connection) bool {
	if !c.In || c.Role.BetweenRouters() {
		return false
	}
	_, isUser := c.login.MeshUser()
	return isUser || s.meshRole(c) != ""
}

// checkMeshUser is checkUser for a user of the mesh's configuration.
func (c *connection) checkMeshUser() *amqp.Error {
	l := c.acceptedBy.current()
	if !l.cfg.MeshClients {
		return login.ErrNoMeshClients
	}
	return c.login.CheckMeshUser(l.server.meshUsers.Load())
}
