package live

import (
	"fmt"
	"time"

	"sluice/amqp/transport"
	"sluice/router/control/measure"
)

// sessions finds senders that wait only because another link has filled the window of their session.
func (f *finding) sessions() {
	age := max(time.Duration(f.stuck.age.Load()), stuckAfter)
	first := make(map[*Connection]*knownLink)
	for _, k := range f.seen.active {
		if _, sends := k.link.(transport.Receiving); !sends || k.waits != forWindow || f.now.Sub(k.since) < age {
			continue
		}
		if k.stream.Cause == streamSession {
			continue // see streams
		}
		if o := first[k.conn]; o == nil && len(first) < mostProblems || o != nil && k.key() < o.key() {
			first[k.conn] = k
		}
	}
	for c, k := range first {
		f.crowdedSession(c, k)
	}
}

func (f *finding) crowdedSession(c *Connection, k *knownLink) {
	var overflow int64
	var needsMemory bool
	c.Driver.Do(func(conn *transport.Conn) {
		conn.Sessions(func(s *transport.Session) {
			if s.Crowded() {
				overflow, needsMemory = s.Overflow()
			}
		})
	})
	limit, advice := "which is the most for such messages", "Give each link its own session, or set initialCredit: 1 on the listener"
	if needsMemory {
		limit, advice = "which is all that its memory quota allows", "Raise memoryLimit, give each link its own session, or set initialCredit: 1 on the listener"
	}
	f.add(measure.Problem{
		Kind: measure.FullAddress, Type: "connection", Entity: fmt.Sprint(c.ID), Name: addressText(k.key()), Key: fmt.Sprintf("C%d", c.ID),
		Peers: []string{c.name()}, Since: k.since,
		Text: fmt.Sprintf("%s cannot send to %q, because messages for a slow receiver have filled the session that its links share, and an overflow of %d MiB, %s",
			told(c.name()), told(addressText(k.key())), overflow>>20, limit),
		Advice: advice + ". See the links that wait", Command: "sluice stat links --stuck",
	})
}
