package leftover

import (
	"time"

	"sluice/amqp/transport"
	"sluice/links"
)

const (
	minRetry = time.Millisecond
	maxRetry = time.Second
)

// A Sender limits the credit of a new link because of the messages that its user has left behind. It is guarded by the lock
// of the link's connection.
type Sender struct {
	admitted  bool
	restraint restraint // as of the last call of Gate

	// A link can wait for several addresses, a broker or memory, so it polls.
	retry   transport.Timer
	backoff time.Duration
}

// Admitted reports whether the gate has been open. From then on, only its credit and its connection's quota bound the link.
func (s *Sender) Admitted() bool { return s.admitted }

// Gate narrows the credit gate of a link that is not admitted yet. The flag backlog says that jobs wait at the link's
// target. A link that gets no credit is woken by a timer to ask again.
func (s *Sender) Gate(r *links.Receiver, user Account, gate links.Gate, backlog bool) links.Gate {
	s.restraint = user.restraint(r)
	switch {
	case gate == links.GateFull, s.restraint == stopped,
		s.restraint == workersOnly && !holdsMessage(r.Conn()),
		s.restraint >= beyondMark && (backlog || r.Jobs() > 0),
		s.restraint >= slowed && r.Undelivered() > 0:
		if !s.retry.Running() {
			s.backoff = min(max(s.backoff*5/4, minRetry), maxRetry)
			s.retry.Set(r.Conn(), s.backoff, r.Relieve)
		}
		return links.GateFull
	case s.restraint >= slowed:
		gate = links.GateLimited
	}
	s.retry.Stop()
	s.admitted = gate == links.GateOpen
	s.backoff = 0
	return gate
}

// holdsMessage reports whether the client has received a message that it has not settled. It may have to send before it can
// settle that message.
func holdsMessage(c *transport.Conn) (holds bool) {
	c.Sessions(func(s *transport.Session) { holds = holds || s.OldestSent() != nil })
	return holds
}

// Rejects reports whether a job of an anonymous link must be rejected if it would have to wait. A job may always wait
// behind other jobs of the same link.
func (s *Sender) Rejects(r *links.Receiver, user Account) bool {
	return s.restraint >= beyondMark && r.Jobs() == 0 && user.restraint(r) >= rejecting
}

// Leave charges the user with the jobs of the link, which has ended.
func (s *Sender) Leave(r *links.Receiver, user Account, queue Queue) {
	s.retry.Stop()
	if !user.ownsJobs(r) || (r.Undelivered() == 0 && r.Jobs() == 0) {
		return
	}
	l := user.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	l.jobs.add(r, user, queue, s.restraint >= beyondMark)
	l.scheduleSweep()
}
