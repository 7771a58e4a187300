package pool

import (
	"time"

	"sluice/amqp/transport"
	"sluice/router/base/lock"
	"sluice/router/broker/containers"
)

// A Set holds the pools whose primary connection is open. The zero value is empty.
type Set struct {
	mu    lock.Mutex[Set] // guards pools
	pools map[*transport.Conn]*Pool
}

// Up makes c the primary connection of p. It is called under the lock of c. Dial is nil if the
// broker cannot be dialed.
func (s *Set) Up(p *Pool, c *containers.Container, dial Dial) {
	p.up(c, dial)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pools == nil {
		s.pools = make(map[*transport.Conn]*Pool)
	}
	s.pools[c.Conn] = p
}

// Down notes that a connection has ended. It ignores all but primary connections.
func (s *Set) Down(c *transport.Conn) {
	s.mu.Lock()
	p := s.pools[c]
	delete(s.pools, c)
	s.mu.Unlock()
	if p != nil {
		p.down()
	}
}

// Of returns the pool whose primary connection is c, or nil. A nil Set has none.
func (s *Set) Of(c *transport.Conn) *Pool {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pools[c]
}

// A Refusal sums up the links that a pool has recently refused at a limit.
type Refusal struct {
	Broker      *containers.Container
	Reason      string // the error text of the latest refusal
	Links       int    // number of refused links
	First, Last time.Time
}

// Refusals returns one entry for each pool that has recently refused links.
func (s *Set) Refusals() (list []Refusal) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.pools {
		p.mu.Lock()
		if time.Since(p.refusal.Last) < failureMemory {
			list = append(list, p.refusal)
		}
		p.mu.Unlock()
	}
	return list
}
