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
		if c.In && c.acceptedBy == nil { // skip the router's own clients
			continue
		}
		c.Driver.Do(func(conn *transport.Conn) {
			if c.Opened && !c.login.NeedsToken() {
				records = append(records, c.record(conn))
			}
		})
	}
	slices.SortFunc(records, func(a, b login.Record) int { return cmp.Compare(a.ID, b.ID) })
	return records
}

// record describes the connection's login. It is called under the connection's lock.
func (c *connection) record(conn *transport.Conn) login.Record {
	r := login.Record{
		ID: c.ID, Container: c.Handler.Container, Role: c.Role, VerifiedID: c.verifiesID(),
		Subject: c.subject(), Caller: c.caller(c.Handler.User, conn.Remote()), Tenant: string(c.Handler.Tenant),
	}
	r.Caller.Grant = nil
	r.PasswordUser, _ = c.login.PasswordUser()
	r.MeshUser, _ = c.login.MeshUser()
	if c.acceptedBy != nil {
		l := c.acceptedBy.current().cfg
		r.Listener, r.Socket, r.UsersFile = l.Key(), l.Network()+l.Address(), l.UsersFile()
	}
	return r
}
