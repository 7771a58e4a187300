package server

import (
	"cmp"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/tlsprofile"
	"sluice/router/internal/assembly/login"
	"sluice/router/internal/assembly/store"
)

var errOutdated = amqp.Errorf(amqp.CondConnectionForced, "the router has new certificates or revocation lists, so clients must connect again")

// review ends the connections that closeOutdated, the users file or peerIds no longer allow. Those that have yet to
// open are checked then.
func (s *Server) review() {
	for key := range s.connections.Range {
		c := key.(*connection)
		refusal := c.checkUser()
		if s.outdated(c) {
			refusal = errOutdated
			c.Driver.Do(links.ExpectReconnect)
		} else if refusal == nil && c.acceptedBy != nil && c.acceptedBy.current() != c.acceptedBy {
			c.Driver.Do(func(*transport.Conn) {
				if c.Opened && !c.login.NeedsToken() {
					refusal = c.checkID(c.Handler.Container, c.Handler.User)
				}
			})
		}
		if refusal != nil {
			s.state.Expel(&c.Connection, refusal)
		}
	}
}

// reviewProfiles is for connections whose listener is gone, and so does not restart with its profile.
func (s *Server) reviewProfiles(tx *store.Tx, steps []store.Step[config.SSLProfile]) error {
	if len(steps) > 0 {
		tx.AfterCommit(s.review)
	}
	return nil
}

// current returns the listener whose rules apply to l's connections: the one that has its port
// now, or else its name. If there is none, the last rules stay.
func (l *listener) current() *listener {
	if owner := l.port.Load().owner.Load(); owner != nil && owner != l {
		return owner.current()
	}
	if l.stopped.Load() {
		if e := l.server.Store.Listeners.Find("key", l.Name); e != nil {
			return e.Live.(*listener)
		}
	}
	return l
}

// outdated reports whether the profile now in force for c has closeOutdated, and other files than c's handshake.
func (s *Server) outdated(c *connection) bool {
	if c.Profile == nil || c.TLS == nil {
		return false
	}
	p, name := c.Profile, c.Profile.Name()
	if c.acceptedBy != nil {
		name = cmp.Or(c.acceptedBy.current().cfg.SSLProfile, name)
	}
	if e := s.Store.SSLProfiles.Find("key", name); e != nil {
		p = e.Live.(*tlsprofile.Profile)
	}
	return p.Supersedes(c.Profile, c.Greeted)
}

// checkID applies the peerIds now in force. A connector with new ones has new connections.
func (c *connection) checkID(id, user string) *amqp.Error {
	ids := c.peerIDs
	if c.acceptedBy != nil {
		ids = c.acceptedBy.current().cfg.PeerIDs
	}
	return login.CheckID(ids, id, user, c.Role, c.verifiesID())
}
