package pool

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/broker/containers"
	"sluice/router/broker/tether"
)

// A Request describes a link that needs a connection.
type Request struct {
	Client  *tether.Client // nil for an auto-link
	Name    string         // the name of a routed link at the broker
	Durable bool           // the link's terminus outlives it
	Group   any            // links of one group share a session; nil for none
	// Notify is called when the Result of a lease that had to wait is available. It must not block or call the pool.
	Notify func()
}

// A Lease assigns a link to a connection of a pool. It is guarded by the pool's lock. Begin, Release, Explain and NameTaken
// may be called on a nil Lease, which stands for a link on a connection without a pool.
type Lease struct {
	pool     *Pool
	request  Request
	member   *member // nil if refused or released
	reserved bool    // the lease counts in member.reserved
	err      *amqp.Error
}

// Acquire returns a lease, and reports whether its Result is already available. If not, q.Notify is called later. Acquire
// does not block.
func (p *Pool) Acquire(q Request) (l *Lease, ready bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l = &Lease{pool: p, request: q}
	return l, l.placeLocked()
}

func (l *Lease) placeLocked() (ready bool) {
	l.member, l.err = l.pool.chooseLocked(&l.request)
	if l.err != nil {
		return true
	}
	m := l.member
	l.reserved = m.holds[l.request.Group] == 0
	if l.reserved {
		m.reserved++
	}
	l.countLocked(1)
	if m.state == dialing {
		m.waiting = append(m.waiting, l)
	}
	return m.state != dialing
}

func (l *Lease) countLocked(n int) {
	m := l.member
	q := &l.request
	count := func(key any) {
		m.holds[key] += n
		if m.holds[key] == 0 {
			delete(m.holds, key)
		}
	}
	m.leases += n
	if q.Client != nil {
		count(clientName(q.Client.Name))
		count(linkName(q.Name))
	}
	if q.Group != nil {
		l.pool.groups[q.Group] = m
		count(q.Group)
		if m.holds[q.Group] == 0 {
			delete(l.pool.groups, q.Group)
		}
	}
}

func (l *Lease) unreserveLocked() {
	if l.reserved {
		l.reserved = false
		l.member.reserved--
	}
}

func (l *Lease) leaveLocked() {
	l.unreserveLocked()
	l.countLocked(-1)
	l.member.waiting = slices.DeleteFunc(l.member.waiting, func(o *Lease) bool { return o == l })
	l.member = nil
}

// Result returns the lease's connection, or the reason why there is none. Both are nil while the connection is being dialed.
func (l *Lease) Result() (*containers.Container, *amqp.Error) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	if l.member == nil {
		return nil, l.err
	}
	return l.member.container, nil
}

// Tie reports whether the lease's connection is dedicated to one client. For the first link on such a connection, it also
// ties the connection to the client's, so that either ends with the other. It is called under the lock of the connection
// that the link came from.
func (l *Lease) Tie() bool {
	l.pool.mu.Lock()
	m := l.member
	first := m.owner != "" && m.state == open
	if first {
		m.state = tied
	}
	l.pool.mu.Unlock()
	if first {
		l.request.Client.Tie(m.life, m.end)
	}
	return m.owner != ""
}

// Begin returns the session for the link, under the lock of its connection c. A dedicated
// connection cannot overflow, so at its limit the client's links share sessions, as they would
// on a direct connection.
func (l *Lease) Begin(c *transport.Conn, o transport.SessionOptions) (*transport.Session, error) {
	if l == nil {
		return c.BeginWith(o)
	}
	l.pool.mu.Lock() // so that the session is never counted twice, or not at all
	s, err := c.BeginWith(o)
	l.unreserveLocked()
	dedicated := l.member.owner != ""
	l.pool.mu.Unlock()
	if err != nil && dedicated {
		if s := leastUsed(c); s != nil {
			return s, nil
		}
	}
	return s, err
}

func leastUsed(c *transport.Conn) (best *transport.Session) {
	fewest := 0
	c.Sessions(func(s *transport.Session) {
		n := 0
		s.Links(func(transport.Link) { n++ })
		if !s.Ended() && (best == nil || n < fewest) {
			best = s
			fewest = n
		}
	})
	return best
}

// NameTaken reports whether the link is on a shared connection, and another shared connection has a link of the same name.
// The connections normally have the same container-id, so the broker might take the new link for a replacement (§2.6.1).
func (l *Lease) NameTaken() bool {
	if l == nil {
		return false
	}
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	return l.member.owner == "" && slices.ContainsFunc(l.pool.shared, func(m *member) bool {
		return m != l.member && m.holds[linkName(l.request.Name)] > 0
	})
}

// Explain names the broker in an error about a limit, and records the refusal. It returns other
// errors unchanged.
func (l *Lease) Explain(err *amqp.Error) *amqp.Error {
	if l == nil || err == nil || err.Condition != amqp.CondResourceLimitExceeded {
		return err
	}
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	return l.pool.refuseLocked("%.400s", err.Description)
}

// Release ends the lease. It is idempotent.
func (l *Lease) Release() {
	if l == nil {
		return
	}
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	if l.member != nil {
		l.leaveLocked()
	}
}
