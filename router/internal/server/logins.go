package server

import (
	"cmp"
	"slices"

	"sluice/amqp/transport"
	"sluice/router/control/login"
)

// Logins describes the open connections of listeners and connectors, oldest first.
func (s *Server) Logins() []login.Record {
	records := []login.Record{}
	for key := range s.connections.Range {
		c := key.(*connection)
		c.Driver.Do(func(conn *transport.Conn) {
			if c.Opened && !c.login.NeedsToken() {
				records = append(records, c.record(conn))
			}
		})
	}
	slices.SortFunc(records, func(a, b login.Record) int { return cmp.Compare(a.ID, b.ID) })
	return records
}

// record describes the connection's login. It is called under the connection's lock, once the peer's open has arrived.
func (c *connection) record(conn *transport.Conn) login.Record {
	l := c.current()
	r := c.recordAt(l)
	r.ID, r.Container, r.Role, r.VerifiedID = c.ID, c.Handler.Container, c.Role, c.verifiesID()
	r.Subject, r.Tenant, r.AwaitsToken = c.subject(), string(c.Handler.Tenant), c.login.NeedsToken()
	r.Caller = c.caller(c.Handler.User, conn.Remote())
	r.Caller.Grant = nil
	r.PasswordUser, _ = c.login.PasswordUser()
	r.MeshUser, _ = c.login.MeshUser()
	if c.TLS != nil && c.Profile != nil {
		r.Certificates, r.Profile = c.TLS.PeerCertificates, c.profileName(l)
	}
	if e := r.Entry; e != nil {
		e.Mechanism, e.Proof, e.Hostname = c.Handler.Mechanism, c.login.Proof(c.Handler.Mechanism), conn.Remote().Hostname
	}
	return r
}

// recordAt returns the part of a record that describes the socket, under the rules of l. That is nothing for a connector, for
// which l is nil. It needs no lock.
func (c *connection) recordAt(l *listener) login.Record {
	if l == nil {
		return login.Record{}
	}
	return login.Record{
		Listener: l.cfg.Key(), Socket: l.cfg.Network() + l.cfg.Address(), UsersFile: l.cfg.UsersFile(),
		Entry: &login.Entry{
			At: c.at, AnyHost: c.hadAnyHost.Load() || login.AnyHost(l.cfg),
			Forwarded: c.forwarded, WebSocket: c.WebSocket, Origin: c.origin, TLS: c.TLS != nil,
		},
	}
}
