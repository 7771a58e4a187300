package server

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/control/enroll"
	"sluice/router/wire"
)

// A site that has been offline still has its old policy, users and CRL. If it routed before it had the new ones, a client that
// has lost its rights could take a backlog from the rest of the mesh. So sites state their versions in their open frames, and
// the site that is behind refuses the connection. The overlay, which has a connection of its own, meanwhile fetches what is
// missing, and the connector tries again. No timeout lets a site in that is still behind: each attempt ends at once, and the
// connector's status gives the reason.
//
// Connections that are open when a version changes stay open, because the overlay delivers the change beside them.

// quickAttempts is how often a connector tries again after its shortest pause while a site catches up. That covers about two seconds, in
// which the overlay can repeat a failed connection.
const quickAttempts = 10

// stragglerTimeout is how long a site that has caught up waits for the sites that are connected to it to do the same.
const stragglerTimeout = 5 * time.Second

var (
	errTooEarly  = amqp.Errorf(amqp.CondConnectionForced, "the site may not have the mesh's newest policy yet; try again")
	errOldAccess = amqp.Errorf(amqp.CondConnectionForced, "the site cannot use the mesh's newest policy or users; connect to another site")
)

// A siteVersions is a neighbouring site, with the versions that it has stated in its open.
type siteVersions struct {
	name string
	enroll.Versions
}

// A rejoin tracks the time from a refusal for being behind until the site's neighbours have caught up too.
type rejoin struct {
	mu       sync.Mutex // guards the fields below
	active   bool
	deadline time.Time       // for the stragglers; zero until there have been any
	versions enroll.Versions // the site's own when the deadline was set; only newer ones extend it
}

// behindError returns the error that closes a connection because a site has to catch up.
func behindError(site string) *amqp.Error {
	e := amqp.Errorf(amqp.CondConnectionForced, "site %q must first fetch the mesh's newer configuration or CRL", site)
	e.Info, _ = encoding.AppendAny(nil, encoding.Map{{Key: wire.InfoBehind, Value: true}}) // cannot fail for these types
	return e
}

// isBehind reports whether either end has closed a connection with a behindError.
func isBehind(err error) bool {
	e, ok := errors.AsType[*amqp.Error](err)
	if !ok {
		return false
	}
	_, found := encoding.Lookup(e.Info, string(wire.InfoBehind))
	return found
}

// stateVersions adds this site's versions to its open, if the peer is a site.
func (s *Server) stateVersions(c *connection) {
	if m := s.member(c.Profile); m != nil && c.isSite() {
		v := m.Versions()
		c.say(wire.PropVersions, fmt.Sprintf("%d/%d", v.Document, v.CRL))
	}
}

// statedVersions returns the versions in a site's open, or zero.
func statedVersions(open *frames.Open) (v enroll.Versions) {
	value, _ := encoding.Lookup(open.Properties, string(wire.PropVersions))
	text, _ := value.String()
	if _, err := fmt.Sscanf(string(text), "%d/%d", &v.Document, &v.CRL); err != nil {
		return enroll.Versions{}
	}
	return v
}

// checkCurrent refuses the connection of a site, once checkSite has verified its name, if this site has to catch up with it.
// A site that overstates its versions keeps itself out. It can also make this site wait for stragglers, but cannot extend
// their deadline.
func (s *Server) checkCurrent(c *connection, open *frames.Open) *amqp.Error {
	m := s.member(c.Profile)
	if m == nil || !c.isSite() {
		return nil
	}
	peer := &siteVersions{open.ContainerID, statedVersions(open)}
	s.rejoin.mu.Lock()
	defer s.rejoin.mu.Unlock()
	if m.Behind(peer.name, peer.Versions) {
		s.rejoin.active = true
		if !s.isEdgeSite(c) {
			m.ExpectContact()
		}
		return behindError(s.cfg.ID)
	}
	if refusal := s.awaitStragglersLocked(m, peer); refusal != nil {
		return refusal
	}
	c.site.Store(peer)
	return nil
}

// awaitStragglersLocked keeps a site that has just caught up from joining the mesh while sites that were offline together
// with it still have the old rules, and are connected to it. It disconnects those that take too long, which then have to
// pass checkCurrent themselves.
func (s *Server) awaitStragglersLocked(m *enroll.Member, peer *siteVersions) *amqp.Error {
	r := &s.rejoin
	if !r.active {
		return nil
	}
	own := m.Versions()
	stragglers := s.stragglers(m, own.Min(peer.Versions))
	if len(stragglers) == 0 {
		r.active = own.Min(peer.Versions) != own // otherwise the peer is old too, and the mesh is still to come
		return nil
	}
	if r.deadline.IsZero() || r.versions != own {
		r.deadline, r.versions = time.Now().Add(stragglerTimeout), own
	}
	refusal := behindError(stragglers[0].site.Load().name)
	if time.Now().After(r.deadline) {
		s.Tasks.Go(func(context.Context) { // the caller holds the lock of another connection
			for _, c := range stragglers {
				s.state.Expel(&c.Connection, behindError(c.site.Load().name))
			}
		})
	}
	return refusal
}

// stragglers returns the connections to the sites of m's mesh that are not known to have the versions v.
func (s *Server) stragglers(m *enroll.Member, v enroll.Versions) (list []*connection) {
	for key := range s.connections.Range {
		c := key.(*connection)
		if site := c.site.Load(); site != nil && s.member(c.Profile) == m && site.Min(v) != v && !m.HasReceived(site.name, v) {
			list = append(list, c)
		}
	}
	return list
}

// catchingUp reports whether a login that the mesh's users or policy refuse may have come too early.
func (s *Server) catchingUp() bool {
	m := s.configuringMember()
	return m != nil && (m.CatchingUp() || m.HasOldAccess())
}

// checkAccessRules refuses a client of the mesh while the site knows that it lacks the rules for such clients.
func (s *Server) checkAccessRules(c *connection) *amqp.Error {
	if !s.isMeshClient(c) {
		return nil
	}
	if m := s.configuringMember(); m != nil && m.HasOldAccess() {
		return errOldAccess
	}
	return nil
}
