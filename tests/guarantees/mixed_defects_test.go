package guarantees

import (
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp/transport"
	"sluice/router/control/live"
	"sluice/tests/harness/bubble"
)

// In some runs, routers have internal errors: on the connections of clients that would otherwise be killed, and between
// routers if the plan has cuts. Each must cost no more than the loss of that connection.

type defects struct {
	rng *rand.Rand // nil in runs without them
}

// injectDefect reports an internal error on a connection. Any other error still panics.
func (m *mixed) injectDefect(at *bubble.Router, c *live.Connection) {
	strict := &at.Inside().Shared.Faults.Strict
	m.unlocked(func() {
		c.Driver.Do(func(tc *transport.Conn) {
			strict.Store(false)
			defer strict.Store(true)
			tc.InternalError("injected by the mixed test")
		})
	})
	m.after(tick, func() {
		open := false
		m.unlocked(func() { c.Driver.Do(func(tc *transport.Conn) { open = !tc.Closing() && !tc.Ended() }) })
		if open {
			m.violation("internal error without a close", "connection %d at %s", c.ID, at.ID)
		}
	})
}

// kill ends a client abruptly.
func (m *mixed) kill(c *conn) {
	if m.defects.rng == nil || c.closing || !slices.Contains(m.live, c.router) {
		c.abort()
		return
	}
	m.logf("router %s has an internal error on the connection of %s", c.router.ID, c.name)
	c.closing = true
	for _, l := range c.links {
		l.end(nil)
	}
	m.after(2*tick, c.abort)
	for _, candidate := range c.router.Inside().All() {
		container := ""
		m.unlocked(func() { candidate.Driver.Do(func(tc *transport.Conn) { container = tc.Remote().ContainerID }) })
		if container == c.name {
			m.injectDefect(c.router, candidate)
		}
	}
}

// breakBetweenRouters sometimes has an internal error on such a connection, which is then made again.
func (m *mixed) breakBetweenRouters() {
	const redial = 3 * time.Second
	rng := m.defects.rng
	if rng == nil || !m.cuts || len(m.live) == 0 || rng.IntN(25) != 0 {
		return
	}
	at := pick(rng, m.live)
	if list := slices.DeleteFunc(at.Inside().All(), func(c *live.Connection) bool { return !c.Role.BetweenRouters() }); len(list) > 0 {
		c := pick(rng, list)
		m.logf("router %s has an internal error on its connection %d to another router", at.ID, c.ID)
		m.endOutage(m.beginOutage(at.ID), redial)
		m.injectDefect(at, c)
	}
}
