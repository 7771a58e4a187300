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
		f.add(measure.Problem{
			Kind: measure.FullAddress, Type: "connection", Entity: fmt.Sprint(c.ID), Name: addressText(k.key()), Key: fmt.Sprintf("C%d", c.ID),
			Peers: []string{c.name()}, Since: k.since,
			Text: fmt.Sprintf("%s cannot send to %q, because messages for a slow receiver have filled the session that its links share",
				told(c.name()), told(addressText(k.key()))),
			Advice: "Give each link its own session, or set initialCredit: 1 on the listener. See the links that wait", Command: "sluice stat links --stuck",
		})
	}
}
