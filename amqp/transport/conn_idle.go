package transport

import (
	"slices"

	"sluice/amqp"
)

// CloseIdle closes the connection of a peer that has been silent for Config.IdleTimeout.
//
// rhea and Proton reconnect after amqp:connection:forced, and take other conditions as final. A client gets that condition
// only if it loses nothing by reconnecting. Proton does so silently, and would then wait for ever for outcomes or replies,
// and a worker that is too busy for heartbeats would repeat the same messages.
func (c *Conn) CloseIdle() {
	err := amqp.Errorf(amqp.CondResourceLimitExceeded,
		"the router received nothing for %v, which is the idle time-out (idleTimeoutSeconds)", c.cfg.IdleTimeout)
	var held Unsettled
	awaitsAnswers := false
	c.Sessions(func(s *Session) {
		if held == nil {
			held = s.OldestSent()
		}
		awaitsAnswers = awaitsAnswers || slices.ContainsFunc(s.byHandle, (*Endpoint).awaitsAnswers)
	})
	switch {
	case held != nil: // the peer may only be busy with its messages
		c.ReportRefusal(Refusal{Err: err, Link: held.Link(), Idle: true})
		c.Close(err)
	case awaitsAnswers, !c.servesClient():
		c.Close(err)
	default:
		c.closeAs(err, amqp.Errorf(amqp.CondConnectionForced, "%s", err.Description))
	}
}

// awaitsAnswers reports whether the peer may be waiting for outcomes or replies that would end with the connection: it sends
// on the link, or receives from a dynamic address. The endpoint may be nil.
func (e *Endpoint) awaitsAnswers() bool {
	return e != nil && (e.role == amqp.RoleReceiver || e.dynamic)
}

// servesClient reports whether the peer has made the connection, and is not a router.
func (c *Conn) servesClient() bool { return !c.cfg.Client && !c.cfg.Holder.Router() }
