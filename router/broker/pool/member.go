package pool

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/router/broker/containers"
	"sluice/router/wire/qd"
)

// A state is a stage in the life of a pool's connection. The table gives the next state for each event and current state.
//
//	                           dialing   open      tied
//	the broker's open          open      –         –
//	its client's first link    –         tied      tied
//	no links at idleTimeout    retired   retired   tied
//	its client has gone        –         –         retired
//	primary lost (overflow)    retired   retired   –
//	the connection has ended   retired   retired   retired, and the client is disconnected
//
// Leases wait only in the state dialing, and are assigned a connection again when their member leaves that state. A
// dedicated connection that no lease waits for is retired at its open.
type state uint8

const (
	dialing state = iota
	open
	tied    // lives as long as its client
	retired // takes no more links
)

// A member is a connection of a pool. It is guarded by the pool's lock.
type member struct {
	state     state
	owner     string // client ID of a dedicated connection
	container *containers.Container
	openedAt  time.Time
	limit     int    // maximum number of sessions; while dialing, the primary's limit is assumed
	limitName string // the setting that determines limit, for error texts
	reserved  int    // sessions that leases have yet to begin
	leases    int
	holds     map[any]int // number of leases for each clientName, linkName and Request.Group
	waiting   []*Lease

	life context.Context // done when the connection is lost or no longer wanted
	end  context.CancelFunc
}

type (
	clientName string
	linkName   string
)

func newMember() *member {
	m := &member{holds: make(map[any]int)}
	m.life, m.end = context.WithCancel(context.Background())
	return m
}

// open records that the connection c has opened, and determines its session limit. It is called under the lock of c.
func (m *member) open(c *containers.Container) {
	m.state, m.container, m.openedAt = open, c, time.Now()
	local, remote := c.Conn.Config().ChannelMax, c.Conn.Remote().ChannelMax
	m.limit = int(min(local, remote)) + 1
	m.limitName = "the broker's channel-max"
	if local < remote {
		m.limitName = "the router's maxSessions"
	}
}

// free is the number of sessions that are neither used nor reserved.
func (m *member) free() int {
	if m.container == nil {
		return m.limit - m.reserved
	}
	return m.limit - m.reserved - m.container.Conn.Channels()
}

func (p *Pool) dialLocked(owner, name string) (*member, *amqp.Error) {
	m := newMember()
	dial := p.dial
	m.owner = owner
	m.limit = p.primary.limit
	if !p.Start(func(ctx context.Context) { p.run(ctx, m, dial, name) }) {
		return nil, amqp.Errorf(qd.CondNoRoute, "the router is shutting down")
	}
	p.dialed++
	return m, nil
}

// run dials and serves a connection, and closes it when it is no longer needed.
func (p *Pool) run(ctx context.Context, m *member, dial Dial, name string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p.Start(func(context.Context) {
		p.awaitUnused(ctx, m)
		cancel()
	})
	err := dial(ctx, name, func(c *containers.Container) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if m.state == dialing {
			m.open(c)
			p.placeWaitingLocked(m)
			if m.owner != "" && m.leases == 0 { // no link is left to tie it to its client
				p.retireLocked(m)
			}
		}
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialed--
	err = cmp.Or(err, errors.New("the broker closed it"))
	switch {
	case m.owner != "": // the failure of one client's connection must not delay dials for other clients
		p.failWaitingLocked(m, err)
	case m.state == dialing || (m.state == open && time.Since(m.openedAt) < redialDelay):
		p.dialErr, p.failedAt = err, time.Now()
	}
	p.retireLocked(m)
}

// failWaitingLocked refuses the leases that have waited for a dedicated connection. To their
// client, the broker is unavailable.
func (p *Pool) failWaitingLocked(m *member, err error) {
	for _, l := range slices.Clone(m.waiting) {
		l.leaveLocked()
		l.err = p.refuseLocked("the client's dedicated connection failed: %v", err)
		l.err.Condition = qd.CondNoRoute
		l.request.Notify()
	}
}

// awaitUnused returns when the connection of m can be closed. For a dedicated connection it first waits up to drainTimeout
// for the sessions to end, so that the links of a departed client can deliver its messages.
func (p *Pool) awaitUnused(ctx context.Context, m *member) {
	for done := false; !done; {
		select {
		case <-ctx.Done():
			return
		case <-m.life.Done():
		case <-time.After(idleTimeout):
		}
		p.mu.Lock()
		if done = m.life.Err() != nil || (m.state != tied && m.leases == 0); done {
			p.retireLocked(m)
		}
		p.mu.Unlock()
	}
	if m.owner == "" || m.container == nil {
		return
	}
	for start := time.Now(); ctx.Err() == nil && m.container.Conn.Channels() > 0 && time.Since(start) < drainTimeout; {
		time.Sleep(drainPoll)
	}
}

func (p *Pool) retireLocked(m *member) {
	if m.state == retired {
		return
	}
	m.state = retired
	m.end()
	delete(p.dedicated, m.owner)
	p.shared = slices.DeleteFunc(p.shared, func(o *member) bool { return o == m })
	p.placeWaitingLocked(m)
}

// placeWaitingLocked chooses a connection again for each lease that has waited for m, because m may have failed, or may have
// a lower session limit than was assumed.
func (p *Pool) placeWaitingLocked(m *member) {
	waiting := m.waiting
	m.waiting = nil
	for _, l := range waiting {
		l.leaveLocked()
	}
	for _, l := range waiting {
		if l.placeLocked() {
			l.request.Notify()
		}
	}
}
