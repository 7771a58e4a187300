package relay

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/router/broker/transaction"
	"sluice/router/wire"
)

// Outcomes of an auto-link's messages reach the router at the broker on a different path than their discharge, and carry a
// transaction.Ticket that names their transaction. That router counts them, and delays the commit until it has as many as
// the discharge says.

// ticketTimeout is how long a commit waits for those outcomes.
const ticketTimeout = 10 * time.Second

// tickets is the state that the far end of a coordinator keeps about outcomes with tickets. It is guarded by the lock of the
// far connection.
type tickets struct {
	token    string                          // empty if the broker's router takes no tickets; constant once the attach is answered
	declared uint64                          // number of transactions that the broker has declared on the link
	redeemed map[transaction.Ticket]redeemed // by open transaction; nil unless the next hop is the broker
	awaited  *txn                            // the transaction whose commit waits for outcomes; nil for none
	deadline transport.Timer
}

// redeemed counts the outcomes with tickets that have joined one transaction.
type redeemed struct {
	count uint64
	links []*transport.Endpoint // the auto-links of their messages
}

// enlister has the coordinators of one broker connection, by token. It implements transport.Enlister.
type enlister map[string]*coordinator

// Enlist implements transport.Enlister.
func (e enlister) Enlist(ticket []byte, link *transport.Endpoint, n int) (messaging.DeliveryState, bool) {
	parsed := transaction.ParseTicket(ticket)
	c := e[parsed.Token]
	if c == nil {
		return messaging.DeliveryState{}, false
	}
	joined, open := c.tickets.redeemed[parsed]
	if !open {
		return messaging.DeliveryState{}, false
	}
	joined.count += uint64(n)
	if !slices.Contains(joined.links, link) {
		joined.links = append(joined.links, link)
	}
	c.tickets.redeemed[parsed] = joined
	if s := &c.relay.out; c.tickets.awaited != nil {
		s.Session().Ready(s.ep) // the disposition is written before any transfer
	}
	return transaction.State(parsed.ID, messaging.Accepted), true
}

// exchangeToken takes the token from the offered capabilities of the next hop, or makes one if that is the broker. It
// returns the capabilities that the near end offers, which include the token only if the near peer is a router.
func (c *coordinator) exchangeToken(offered []amqp.Symbol) []amqp.Symbol {
	r := c.relay
	k := &c.tickets
	isToken := func(s amqp.Symbol) bool { return strings.HasPrefix(string(s), wire.CapToken) }
	switch i := slices.IndexFunc(offered, isToken); {
	case r.far.toRouter():
		if i >= 0 && len(offered[i]) == len(wire.CapToken)+transaction.TokenSize {
			k.token = string(offered[i][len(wire.CapToken):])
		}
	case !r.dedicated: // a client's own connection has no auto-links
		k.token = rand.Text()[:transaction.TokenSize]
		k.redeemed = make(map[transaction.Ticket]redeemed)
		if r.far.conn.Enlister == nil {
			r.far.conn.Enlister = enlister{}
		}
		r.far.conn.Enlister.(enlister)[k.token] = c
	}
	offered = slices.DeleteFunc(offered, isToken)
	if k.token != "" && r.request.FromRouter {
		offered = append(offered, amqp.Symbol(wire.CapToken+k.token))
	}
	return offered
}

// open starts accepting tickets for the transaction that the broker has declared in answer, if there is one.
func (k *tickets) open(answer messaging.DeliveryState) {
	if k.redeemed == nil || answer.Kind != messaging.StateDeclared {
		return
	}
	if id, _, err := transaction.ParseState(answer); err == nil {
		k.declared++
		k.redeemed[transaction.Ticket{Token: k.token, Number: k.declared, ID: id}] = redeemed{}
	}
}

// await reports whether the commit of t has to wait for tickets. Its deadline begins with the first such call.
func (k *tickets) await(t *txn) bool {
	if t.retired == 0 || k.redeemed == nil || k.redeemed[t.ticket].count >= t.retired || t.doomed() {
		return false
	}
	if s := &t.coordinator.relay.out; k.awaited != t {
		k.awaited = t
		k.deadline.Set(s.conn, ticketTimeout, func() {
			t.fail(fmt.Sprintf("the outcome of a waypoint's message did not reach the broker connection of the transaction within %v; %s", ticketTimeout, attachLater))
			s.Session().Ready(s.ep)
		})
	}
	return true
}

const attachLater = "use one broker per transaction, and attach its links after the coordinator, in the same session"

// close stops accepting tickets for t, whose discharge is about to be written. It returns the number of outcomes to put into
// the discharge, which is 0 if the next hop is the broker or t will be rolled back.
func (k *tickets) close(t *txn) uint64 {
	k.awaited = nil
	k.deadline.Stop()
	t.autoLinks = k.redeemed[t.ticket].links
	delete(k.redeemed, t.ticket)
	t.checkAutoLinks()
	if t.retired > 0 && k.token == "" { // the transaction has moved
		t.fail("a waypoint's message was accepted on a link that does not lead to the broker connection of the transaction; " + attachLater)
	}
	if k.redeemed != nil || t.doomed() {
		return 0
	}
	return t.retired
}

// checkAutoLinks fails t if the broker may have taken a message back before it read the outcome. The client cannot know,
// since its own link stays.
func (t *txn) checkAutoLinks() {
	if slices.ContainsFunc(t.autoLinks, (*transport.Endpoint).EndedByPeer) {
		t.fail("the broker has detached the auto-link of an accepted message, and may deliver that again")
	}
}

// withdraw stops accepting tickets with this token, because the far end has gone.
func (k *tickets) withdraw(conn *transport.Conn) {
	k.deadline.Stop()
	if k.redeemed != nil {
		delete(conn.Enlister.(enlister), k.token)
	}
}
