package server

import (
	"net"

	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/logging"
	"sluice/router/peer/admission"
)

// ServeManagement runs the router's end of an in-process connection from management or another small service. The budgets
// limit the memory of replies that their client does not read, wherever they wait.
func (s *Server) ServeManagement(c net.Conn) {
	s.serveInside(c, logging.Agent, 1023, links.Budgets{Capacity: 16, LinkBytes: 256 << 10, UnboundBytes: 64 << 10, OutgoingHigh: 512 << 10, OutgoingLow: 256 << 10})
}

// ServeEdgeServices runs the router's end of the connection from its services for edge routers.
func (s *Server) ServeEdgeServices(c net.Conn) {
	s.serveInside(c, logging.Server, 7, links.Budgets{Capacity: 250, LinkBytes: 1 << 20, UnboundBytes: 256 << 10, OutgoingHigh: 1 << 20, OutgoingLow: 1 << 19})
}

// serveInside runs a connection within the process. It is not listed, cannot be closed by
// management, and does not delay a shutdown.
func (s *Server) serveInside(c net.Conn, m logging.Module, channelMax uint16, b links.Budgets) {
	peer := admission.NewClient(s.shared, b, links.ServicePeer(s.cfg.ID), links.Endpoint)
	cfg := transport.Config{ContainerID: s.cfg.ID, MaxFrameSize: 16 << 10, ChannelMax: channelMax, HandleMax: 4095, SessionBytes: int(b.LinkBytes)}
	_ = driver.New(c, nil, driver.Options{Trusted: true, Pool: s.state.Memory()}, cfg, admission.NewConnection(s.shared, peer, s.logs.Logger(m), nil, nil)).Run()
}
