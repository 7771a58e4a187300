package routes

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/broker/pool"
	"sluice/router/broker/relay"
)

// A sharing maps a session of the peer to the session at the next hop that its links share, because it has a coordinator
// link or paired links.
type sharing struct {
	from *transport.Session
	to   *relay.Shared
	at   destination

	pinned       bool           // transactions may use a link that leads to this broker
	coordinators []*relay.Relay // the session's coordinator links; some may have ended
	pool         *pool.Pool     // the pool of their broker; nil if the broker is not connected to this router
}

// session returns the sharing of a session, or nil if its links share no session at the next hop.
func (c *Client) session(s *transport.Session) *sharing {
	for i := range c.shared {
		if c.shared[i].from == s {
			return &c.shared[i]
		}
	}
	return nil
}

// transacted returns the sharing of a session that has a link to a broker's coordinator, and nil for other sessions.
func (c *Client) transacted(from *transport.Session) *sharing {
	s := c.session(from)
	if s == nil {
		return nil
	}
	s.coordinators = slices.DeleteFunc(s.coordinators, (*relay.Relay).Ended)
	if len(s.coordinators) == 0 {
		return nil
	}
	return s
}

// transactions returns the transactions that brokers have declared for the peer.
func (c *Client) transactions() *relay.Transactions {
	if c.relayed == nil {
		c.relayed = relay.NewTransactions(c.Transactions)
	}
	return c.relayed
}

// transactsOn reports whether a link in a session with a coordinator is sure to be used in transactions, as those of a JMS
// session are. Other clients, such as Proton with its one session per connection, also have links there that no transaction uses.
func (c *Client) transactsOn(a Attach) bool {
	if a.Open != nil {
		return a.Transacted
	}
	return c.origin(a).IsJMS()
}

// otherBroker returns why a link that goes on at conn cannot be used in the transactions of its session; nil if it can.
func (t *Table) otherBroker(c *Client, a Attach, conn *transport.Conn) *amqp.Error {
	s := c.transacted(a.Endpoint.Session())
	if s == nil || s.at.hop() == conn {
		return nil
	}
	if s.pool != nil && s.pool.PerClient && s.pool == t.Pools.Of(conn) { // the client's connection outlives the connector's own
		return nil
	}
	return amqp.Errorf(amqp.CondNotAllowed, "%.256q is at another broker than the transactions of this session, and a transaction cannot span two brokers; "+
		"use it in a session without transactions, or in one that uses no other broker and whose $coordinator route leads there", addressOf(a.Attach, direction(a.Attach)))
}

// sharedFor returns the session at the next hop that a link shares with others; nil if the link gets a session of its own.
func (c *Client) sharedFor(a Attach, to destination) *relay.Shared {
	from := a.Endpoint.Session()
	s := c.session(from)
	if s != nil && s.at.hop() == to.hop() {
		s.pinned = s.pinned || a.Target.Coordinator == nil
		return s.to
	}
	if a.Target.Coordinator == nil && (s != nil || !paired(a.Attach)) {
		return nil
	}
	kept := slices.DeleteFunc(c.shared, func(s sharing) bool { return s.from.Ended() || s.from == from })
	made := new(relay.Shared)
	c.shared = append(kept, sharing{from: from, to: made, at: to, pinned: to.early && !c.origin(a).IsJMS()})
	return made
}

// paired reports whether a link says that it is one of a pair: requests go over one, and their replies come over the other,
// which has the same name. RabbitMQ 4 wants both in one session.
func paired(a *frames.Attach) bool {
	d := encoding.NewDecoder(a.Properties)
	properties, _ := d.Any()
	m, _ := properties.(encoding.Map)
	return slices.Contains(m, encoding.MapEntry{Key: amqp.Symbol("paired"), Value: true})
}
