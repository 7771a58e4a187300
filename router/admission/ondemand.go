package admission

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/forward"
	"sluice/router/internal/broker/ondemand"
	"sluice/router/internal/forwarding/leftover"
)

// routing puts the link routes in front of the forwarder of a client's anonymous link, or of its link to a waypoint.
// The links of routers carry what the client's router has found no route for.
func (c *Client) routing(plain ondemand.Forwarder, waypoint string, of *Connection) links.Forwarder {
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
	log := c.log
	if t := c.router.LossLines; t != nil {
		log = log.Sample(t)
	}
	c.who(log.Warn()).Str("address", to).Str("condition", string(why.Condition)).
		Msg("the broker closed the link of an anonymous sender: " + why.Description)
}

// mayLeadToQueue reports whether the messages of a link to this target may have to wait for a broker.
func (c *Client) mayLeadToQueue(to *forward.Address, target string, capabilities []amqp.Symbol) bool {
	routes := c.router.Routes
	if !routes.MayBeQueue(target, capabilities) {
		return false
	}
	// The address may turn out to be a queue later: a client reconnects before a new router has heard of auto-links.
	unknown := c.jms || c.router.Meshed && !to.Takes()
	return unknown || routes.IsWaypoint(target, capabilities) || routes.IsQueue(target)
}

// Leftovers returns the account of what the peer leaves on a link route.
func (r *Request) Leftovers() leftover.Account {
	c := r.conn
	if c.peer.Class() == links.Endpoint {
		return c.leftovers()
	}
	return c.router.leftovers.RouterAccount(c.Container)
}
