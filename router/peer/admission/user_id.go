package admission

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/reserved"
)

// This file checks the user-id of the messages that a peer sends: that it names no other user, and that it is present if the
// peer's group requires one. Links to addresses, link routes and transactions all ask judgeUserID.

// checksUserID reports whether judgeUserID may refuse a message.
func (c *Connection) checksUserID(routed bool) bool {
	return c.RequiresUserID() || c.checkUserID(nil, routed) != nil
}

// RequiresUserID reports whether the peer's messages must have a user-id. It is called under the connection's lock.
func (c *Connection) RequiresUserID() bool { return c.Rights != nil && c.Rights.RequireUserID }

// judgeUserID decides about a message to the address to. Its user-id is id, which is empty if there is none, unless unreadable
// gives the reason why it cannot be determined. For a refused message, judgeUserID returns the error for the sender, and the
// reason for the log.
func (c *Connection) judgeUserID(to string, id []byte, unreadable error, routed bool) (refusal *amqp.Error, why string) {
	switch {
	case unreadable != nil:
		why = "its user-id cannot be checked: " + amqp.Text(unreadable)
		refusal = c.checkUserID(nil, routed)
		if refusal == nil {
			return c.checkMissingUserID(to), why
		}
		refusal = amqp.Errorf(refusal.Condition, "%s: user %.128q may not send a message whose user-id cannot be checked", refusal.Description, c.User)
	case len(id) == 0:
		refusal, why = c.checkMissingUserID(to), "it has no user-id, which requireUserId demands"
	default:
		if refusal = c.checkUserID(id, routed); refusal != nil {
			why = fmt.Sprintf("its user-id %.128q names another user", id)
			refusal = amqp.Errorf(refusal.Condition, "%s: user %.128q may not send a message with the user-id %.128q", refusal.Description, c.User, id)
		}
	}
	return refusal, why
}

// checkMissingUserID decides about a message without a user-id. A request to management needs none. Nor does a message from an
// edge router to a reserved address: the edge router sends such messages itself, and without its address lookups none of its
// clients could attach.
func (c *Connection) checkMissingUserID(to string) *amqp.Error {
	if !c.RequiresUserID() {
		return nil
	}
	edge := c.peer.Class() == links.EdgeUplink
	if (edge || managed(to)) && reserved.Name(address.Parse(to, c.router.Identity)) {
		return nil
	}
	name := fmt.Sprintf("%.128q", c.User)
	if edge && c.checkUserID(nil, false) == nil { // the error goes to a client of the edge router
		name = "the sender's user name"
	}
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "the message has no user-id, which the policy of router %s requires (requireUserId); "+
		"set the message property user-id to %s (in Qpid JMS, with jms.populateJMSXUserID=true, "+
		"and with that name in jms.username if the login is a certificate)", c.router.Identity.ID, name)
}

// checkUserID decides whether the peer may send a message with the given user-id, which is nil if it is unknown. The routed
// flag says that the message takes a link route. On such a link, only an edge router knows the users of its clients, so it
// may name other users unless its group explicitly forbids that (access.Rights.EdgeProxy).
//
// The user-id is unknown, and a checked message is rejected, whenever a receiver could find another user-id in it:
//
//   - The header, annotations or properties are repeated or out of order. The other sections may come in any order, because
//     rhea does not send its footer last.
//   - The message does not consist of AMQP sections. This holds for every message-format, because many receivers ignore
//     that field.
//   - The message takes a link route in several frames, and its properties do not end within 64 KiB.
func (c *Connection) checkUserID(id []byte, routed bool) *amqp.Error {
	action := access.NameUser
	if routed && c.peer.Class() == links.EdgeUplink {
		action = access.RelayUser
	}
	return c.Principal().Decide(action, borrow(id)).Err
}

// judgeUserIDs returns the result of judgeUserID for the first message of d that is refused.
func (g *guard) judgeUserIDs(r *links.Receiver, d *links.Delivery) (refusal *amqp.Error, why string) {
	to := cmp.Or(r.Info().Address, borrow(d.To()))
	d.EachUserID(func(id []byte, unreadable error) bool {
		refusal, why = g.of.judgeUserID(to, id, unreadable, false)
		return refusal == nil
	})
	return refusal, why
}

// withValidUserIDs rejects the messages of batch that judgeUserID refuses, and returns the others.
func (g *guard) withValidUserIDs(r *links.Receiver, batch []*links.Delivery) []*links.Delivery {
	invalid := func(d *links.Delivery) bool {
		refusal, _ := g.judgeUserIDs(r, d)
		return refusal != nil
	}
	if !slices.ContainsFunc(batch, invalid) {
		return batch
	}
	return slices.DeleteFunc(links.SplitRuns(batch), func(d *links.Delivery) bool {
		refusal, why := g.judgeUserIDs(r, d)
		if refusal != nil {
			g.of.logForbidden(cmp.Or(r.Info().Address, string(d.To())), why)
			r.Drop(d, messaging.Rejected(refusal))
		}
		return refusal != nil
	})
}

// A routedGuard is the relay.Guard of a connection.
type routedGuard struct{ of *Connection }

func (g routedGuard) ChecksUserID() bool { return g.of.checksUserID(true) }

func (g routedGuard) CheckUserID(to string, id []byte, unreadable error) *amqp.Error {
	refusal, why := g.of.judgeUserID(to, id, unreadable, true)
	if refusal != nil {
		g.of.forbade(to, amqp.Errorf(refusal.Condition, "%s", why), why)
	}
	return refusal
}
