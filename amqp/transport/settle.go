package transport

import (
	"bytes"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

// A Disposition is what a peer says about N deliveries from ID on, as passed to Unsettled.
// State borrows from the frame.
type Disposition struct {
	ID      amqp.DeliveryNumber
	N       int
	Settled bool
	State   messaging.DeliveryState
}

type pendingDisposition struct {
	role        amqp.Role
	first, last amqp.DeliveryNumber
	settled     bool
	state       messaging.DeliveryState
}

// Dispose tells the peer about n deliveries from id on. Consecutive ones with the same outcome
// leave as one frame. The state is taken.
func (s *Session) Dispose(role amqp.Role, id amqp.DeliveryNumber, n int, settled bool, state messaging.DeliveryState) {
	if s.state != sessionMapped {
		if s.loopback != nil {
			s.loopback.Disposed(id, n, state)
		}
		return
	}
	last := id + amqp.DeliveryNumber(n-1)
	if k := len(s.settled); k > 0 {
		p := &s.settled[k-1]
		if p.last+1 == id && p.role == role && p.settled == settled && same(p.state, state) {
			p.last = last
			return
		}
	}
	s.settled = append(s.settled, pendingDisposition{role, id, last, settled, state})
	s.charge(int64(len(state.Raw))) // until the peer reads it
	if !s.listedSettle {
		s.listedSettle = true
		s.conn.settles = append(s.conn.settles, s)
	}
}

// same tells whether two states may be told in one frame.
func same(a, b messaging.DeliveryState) bool { return a.Kind == b.Kind && bytes.Equal(a.Raw, b.Raw) }

func (s *Session) flushSettled() {
	charged := 0
	for i := range s.settled {
		p := &s.settled[i]
		f := &s.conn.outDispo
		*f = frames.Disposition{
			Role:    p.role,
			First:   p.first,
			Last:    p.last,
			HasLast: p.first != p.last,
			Settled: p.settled,
			State:   p.state,
		}
		s.conn.send(s.localChannel, f)
		charged += len(p.state.Raw)
	}
	s.charge(-int64(charged))
	clear(s.settled)
	s.settled = s.settled[:0]
}

// handleDisposition applies what the peer says to the deliveries that are
// unsettled and named; ids that are not unsettled mean nothing (§2.7.6).
func (s *Session) handleDisposition(f *frames.Disposition) error {
	if s.state != sessionMapped {
		s.conn.discarded(f.State)
		return nil
	}
	t := &s.received
	if f.Role == amqp.RoleReceiver {
		t = &s.sent
	}
	if f.Role == amqp.RoleSender && f.Settled && s.waiting > 0 {
		for e := range s.backlogged {
			if w, ok := e.link.(Waiting); ok {
				w.SettledWaiting(f.First, f.Last)
			}
		}
	}
	s.disposed, s.found = Disposition{Settled: f.Settled, State: f.State}, 0
	t.Range(f.First, f.Last, s.disposeThese)
	if s.found <= int(f.Last.Sub(f.First)) && s.lost.mayInclude(f) {
		s.conn.discarded(f.State)
	}
	return nil
}

// HandlePost applies outcomes that came from other connections to incoming
// deliveries.
func (s *Session) HandlePost(p *Post) {
	s.disposed = Disposition{Settled: p.Settled, State: p.State}
	s.received.Range(p.First, p.Last, s.resolveThese)
}

func (s *Session) disposedBy(id amqp.DeliveryNumber, n int, u Unsettled) bool {
	s.disposed.ID, s.disposed.N = id, n
	s.found += n
	return u.Disposed(&s.disposed)
}

func (s *Session) resolvedBy(id amqp.DeliveryNumber, n int, u Unsettled) bool {
	s.disposed.ID, s.disposed.N = id, n
	return u.Resolved(&s.disposed)
}
