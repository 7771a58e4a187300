package admission

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/broker/ondemand"
	"sluice/router/forward"
	"sluice/router/forward/leftover"
)

// routing wraps the forwarder of a client's anonymous link, or of its link to a waypoint, so that link routes are tried
// first. Links from routers are not wrapped: they carry only messages for which the client's own router has found no link
// route.
func (c *Client) routing(plain links.Forwarder, waypoint string, of *Connection) links.Forwarder {
	if c.router.Routes == nil || c.peer.Private || c.peer.Router || c.commits {
		return plain
	}
	if c.onDemand == nil {
		c.onDemand = ondemand.New(ondemand.Options{
			Routes: c.router.Routes, Client: &c.routed, Table: c.router.Table, Treatment: c.router.Treatment, Budgets: c.budgets,
			User: of.leftovers(), Refused: of.refused, Failed: of.onDemandFailed, Lost: of.lost, Timeout: c.transactions.timeout(),
			Hold: func(r *links.Receiver, state messaging.DeliveryState, message []byte) messaging.DeliveryState {
				return c.transactions.plain.Hold(r, state, message)
			},
		})
	}
	return c.onDemand.Before(plain, waypoint)
}

func (c *Connection) onDemandFailed(to string, why *amqp.Error) {
	c.who(c.sampled(c.router.LossLines).Warn()).Str("address", to).Str("condition", string(why.Condition)).
		Msg("the broker closed the link of an anonymous sender: " + why.Description)
}

// mayLeadToQueue reports whether the messages of a link to this target may have to wait for a broker.
func (c *Client) mayLeadToQueue(to *forward.Address, target string, capabilities []amqp.Symbol) bool {
	routes := c.router.Routes
	if !routes.MayBeQueue(target, capabilities) {
		return false
	}
	// The address may turn out to be a queue later: a client can reconnect before a new router has learnt of the auto-links.
	unknown := c.jms || (c.router.Meshed && !to.Takes())
	return unknown || routes.IsWaypoint(target, capabilities) || routes.IsQueue(target)
}

// Leftovers returns the account that is charged for the messages that the peer leaves behind on a link route.
func (r *Request) Leftovers() leftover.Account {
	c := r.conn
	if c.peer.Class() == links.Endpoint {
		return c.leftovers()
	}
	return c.router.leftovers.RouterAccount(c.Container)
}
