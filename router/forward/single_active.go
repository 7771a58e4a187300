package forward

import (
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/forwarding/election"
)

// A board is an election.Board, which the exported API must not name.
type board = interface {
	Enter(address string, now int64) (rank int64)
	Leave(address string, rank int64)
	Older(address string, rank int64) (routers []string)
	RTT() int64
}

// A candidacy has the receivers of an address with singleActive. The oldest is a destination while this router leads
// (package election). The others are standbys, of which forwarding and credit know nothing.
type candidacy struct {
	receivers []*Destination // the oldest first; never empty
	leads     bool
	settledAt int64
	drain     *links.Sender // whose drain waits for the election

	board board // nil except at an interior router
	rank  int64

	role      links.Role // of an edge router
	roleSince int64
}

// candidacy may be nil. It is called under the lock of the address.
func (a *Address) candidacy() *candidacy {
	if a.workers == nil {
		return nil
	}
	return a.workers.candidacy
}

// receiversLocked goes through the destinations and the standbys.
func (a *Address) receiversLocked(yield func(*Destination) bool) {
	for _, s := range a.dests.list {
		if !yield(s) {
			return
		}
	}
	if c := a.candidacy(); c != nil {
		for _, s := range c.receivers {
			if !a.dests.has(s) && !yield(s) {
				return
			}
		}
	}
}

func (a *Address) addCandidateLocked(s *Destination, by *transport.Conn) {
	if a.candidacy() == nil {
		a.beginCandidacyLocked(now(by))
	}
	c := a.candidacy()
	c.receivers = append(c.receivers, s)
	s.Link().SetRole(links.RoleStandby, by)
	a.electLocked(by)
}

// removeCandidateLocked is called before s is removed, so that other routers see no gap if its successor is here.
func (a *Address) removeCandidateLocked(s *Destination, by *transport.Conn) {
	c := a.candidacy()
	if c == nil {
		return
	}
	c.receivers = slices.DeleteFunc(c.receivers, func(o *Destination) bool { return o == s })
	if len(c.receivers) == 0 {
		a.endCandidacyLocked()
	}
	a.electLocked(by)
}

func (a *Address) beginCandidacyLocked(now int64) {
	c := &candidacy{roleSince: now}
	a.ensureWorkersLocked().candidacy = c
	switch set := a.hooks.Active; {
	case a.hooks.Beyond != nil:
		c.settledAt = now + int64(election.Settling) + 2*min(a.hooks.Beyond.RTT(), maxRTT)
		control{a}.announce(true) // for the link that is the candidate at the interior router
		a.senders.tell(nil)       // that link repeats its role if it is there already
	case set != nil && set.Board != nil:
		c.settledAt = now + int64(election.Settling) + 2*min(set.Board.RTT(), maxRTT)
		c.board, c.rank = set.Board, set.Board.Enter(a.Key, now)
	}
}

func (a *Address) endCandidacyLocked() {
	a.candidacy().resumeDrain()
	if c := a.candidacy(); c.board != nil {
		c.board.Leave(a.Key, c.rank)
	} else if a.hooks.Beyond != nil {
		control{a}.announce(false)
	}
	a.workers.candidacy = nil
}

// hearRoleLocked takes the role that the peer of r gives this router.
func (a *Address) hearRoleLocked(r *links.Receiver, role links.Role) {
	if c := a.candidacy(); c != nil && r.Peer().ByNeed && c.role != role {
		c.role, c.roleSince = role, now(nil)
		a.wakeLocked(c.roleSince)
	}
}

// electLocked makes the oldest receiver active or a standby, and reports whether that is a change.
func (a *Address) electLocked(by *transport.Conn) (changed bool) {
	c := a.candidacy()
	if c == nil {
		return false
	}
	at := now(nil)
	if at < c.settledAt {
		a.wakeLocked(c.settledAt)
	}
	c.leads = election.Leads(a.electionViewLocked(c, at))
	switch first := c.receivers[0]; {
	case c.leads == a.dests.has(first):
		return false
	case c.leads:
		first.Link().SetRole(links.RoleActive, by)
		a.add(first, by)
	default:
		first.Link().SetRole(links.RoleStandby, by)
		a.remove(first)
	}
	return true
}

func (a *Address) electionViewLocked(c *candidacy, now int64) election.View {
	v := election.View{
		Leads: c.leads, Settled: now >= c.settledAt, Elsewhere: len(a.dests.routers) > 0,
		Edge: a.hooks.Beyond != nil, Role: c.role, RoleFor: time.Duration(now - c.roleSince),
	}
	if c.board == nil {
		return v
	}
	for _, router := range c.board.Older(a.Key, c.rank) {
		leadsThere := func(s *Destination) bool { return s.isRemote() && slices.Contains(s.where.Routers, router) }
		v.Outranked, v.Displaced = true, v.Displaced || slices.ContainsFunc(a.dests.routers, leadsThere)
	}
	return v
}

// drainAwaitsElectionLocked reports whether s may be about to get messages. A polling consumer would otherwise always have
// left before it is active, or before other routers have heard of that.
func (a *Address) drainAwaitsElectionLocked(s *Destination) bool {
	c := a.candidacy()
	if c == nil || c.receivers[0] != s || s.credit() <= 0 {
		return false
	}
	known := c.settledAt + int64(election.Settling)
	switch {
	case now(nil) < known:
		a.wakeLocked(known)
	case !c.leads || !a.handsOver():
		return false
	}
	c.drain = s.Link()
	return true
}

// resumeDrain has that link ask again. C may be nil.
func (c *candidacy) resumeDrain() {
	if c != nil && c.drain != nil {
		c.drain.Wake(nil)
		c.drain = nil
	}
}

// setSingleActiveLocked turns the receivers of this router into candidates, or back.
func (a *Address) setSingleActiveLocked(on bool) {
	if a.SingleActive == on {
		return
	}
	a.SingleActive = on
	for _, s := range slices.Collect(a.receiversLocked) {
		switch {
		case s.Link() == nil, s.private:
		case on:
			a.remove(s)
			a.addCandidateLocked(s, nil)
		default:
			s.Link().SetRole(links.RoleNone, nil)
			if !a.dests.has(s) {
				a.add(s, nil)
			}
		}
	}
	if !on && a.candidacy() != nil {
		a.endCandidacyLocked()
	}
}
