package pool

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"sluice/amqp"
	"sluice/router/base/lock"
	"sluice/router/broker/containers"
)

// Dial connects to the broker and serves the connection until it ends or ctx is done. Client
// names the owner of a dedicated connection. Opened is called under the connection's lock.
type Dial func(ctx context.Context, client string, opened func(*containers.Container)) error

// A Pool holds the connections to one broker. It is safe for concurrent use.
type Pool struct {
	// PerClient gives each client a dedicated connection.
	PerClient bool
	// RefusesTokens keeps clients from sending tokens to the broker's $cbs.
	RefusesTokens bool
	// UniqueIDs is set if the broker allows only one connection for each container-id. Overflow connections then use other
	// container-ids than the primary.
	UniqueIDs atomic.Bool
	// Start runs a goroutine, or returns false during a shutdown. It is needed for dialing.
	Start func(func(context.Context)) bool

	mu        lock.Mutex[Pool] // guards the fields below, and all members and leases
	primary   *member
	dial      Dial
	shared    []*member          // the primary and overflow connections
	dedicated map[string]*member // by client ID
	groups    map[any]*member    // the connection of each Request.Group that has leases
	dialed    int                // number of connections that the pool has dialed and that have not ended
	dialErr   error              // why an overflow connection last failed
	failedAt  time.Time          // when that was
	refusal   Refusal
}

func (p *Pool) up(c *containers.Container, dial Dial) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.groups == nil {
		p.dedicated, p.groups = make(map[string]*member), make(map[any]*member)
	}
	p.primary, p.dial, p.failedAt = newMember(), dial, time.Time{}
	p.primary.open(c)
	p.shared = []*member{p.primary}
}

// down closes the overflow connections, whose auto-links start over with the next primary.
// Dedicated connections stay: some brokers close the primary merely because it is idle.
func (p *Pool) down() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range slices.Clone(p.shared) {
		p.retireLocked(m)
	}
}

// chooseLocked returns the connection for a link, which may still be dialing.
func (p *Pool) chooseLocked(q *Request) (*member, *amqp.Error) {
	if m := p.groups[q.Group]; m != nil {
		return m, nil
	}
	if p.primary.state == retired {
		return p.primary, nil // the link fails like any other on a lost connection
	}
	if p.PerClient && q.Client != nil {
		return p.dedicatedLocked(q)
	}
	// A durable subscription belongs to the container-id, so its link has to use the primary. The same goes for a shared
	// session, such as that of a transaction, to which a durable link may be attached later.
	if p.UniqueIDs.Load() && (q.Durable || q.Group != nil) {
		if p.primary.free() <= 0 {
			return nil, p.refuseLocked("the limit of %d sessions per connection (%s) is reached, and durable links cannot use another connection, which would need another container-id; raise the limit, or set connectionPerClient: yes",
				p.primary.limit, p.primary.limitName)
		}
		return p.primary, nil
	}
	var roomy, tight *member
	for _, m := range p.shared {
		switch free := m.free(); {
		case free <= 0:
		case q.Client != nil && m.holds[clientName(q.Client.Name)] > 0:
			return m, nil
		case roomy == nil && free > m.limit/headroomShare:
			roomy = m
		case tight == nil:
			tight = m
		}
	}
	if roomy != nil {
		return roomy, nil
	}
	obstacle := p.obstacleLocked(false)
	if tight != nil && (obstacle != "" || time.Since(p.failedAt) < failureMemory) {
		return tight, nil
	}
	if obstacle != "" {
		return nil, p.refuseLocked("the limit of %d sessions per connection (%s) is reached, and %s", p.primary.limit, p.primary.limitName, obstacle)
	}
	m, err := p.dialLocked("", "")
	if err == nil {
		p.shared = append(p.shared, m)
	}
	return m, err
}

func (p *Pool) dedicatedLocked(q *Request) (*member, *amqp.Error) {
	id := q.Client.ID
	if id == "" {
		return nil, amqp.Errorf(amqp.CondNotImplemented,
			"%s has connectionPerClient, but a router on the path does not support that; replace any Qpid Dispatch router between client and broker", p.nameLocked())
	}
	if m := p.dedicated[id]; m != nil {
		return m, nil
	}
	if obstacle := p.obstacleLocked(true); obstacle != "" {
		return nil, p.refuseLocked("connectionPerClient needs a broker connection for each client, and %s", obstacle)
	}
	m, err := p.dialLocked(id, cmp.Or(q.Client.Name, "_")) // no name would mean an overflow connection
	if err == nil {
		p.dedicated[id] = m
	}
	return m, err
}

// obstacleLocked returns the reason why the pool cannot dial now, or "" if it can.
func (p *Pool) obstacleLocked(dedicated bool) string {
	switch {
	case p.dial == nil:
		return "the router cannot open another connection to a broker that connects to a listener"
	case p.dialed >= maxConnections:
		return fmt.Sprintf("the router's limit of %d connections per connector is reached", maxConnections)
	case !dedicated && time.Since(p.failedAt) < redialDelay: // the delay applies only to overflow connections
		return fmt.Sprintf("an attempt to open another connection failed: %v", p.dialErr)
	}
	return ""
}

func (p *Pool) nameLocked() string {
	c := p.primary.container
	if c.Name == "" {
		return fmt.Sprintf("broker %.100q", c.ID)
	}
	return fmt.Sprintf("broker %.100q (connection %q)", c.ID, c.Name)
}

// refuseLocked records that a link is refused at a limit, and returns the error for it.
func (p *Pool) refuseLocked(format string, args ...any) *amqp.Error {
	r, now := &p.refusal, time.Now()
	if now.Sub(r.Last) >= failureMemory {
		*r = Refusal{First: now}
	}
	r.Broker, r.Reason, r.Last = p.primary.container, p.nameLocked()+": "+fmt.Sprintf(format, args...), now
	r.Links++
	return amqp.Errorf(amqp.CondResourceLimitExceeded, "%s", r.Reason)
}
