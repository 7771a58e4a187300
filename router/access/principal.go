package access

import (
	"strconv"
	"strings"

	"sluice/amqp"
)

// A Principal holds the facts about a peer on which access decisions are based. The zero value is unrestricted.
type Principal struct {
	User   string
	Rights *Rights // nil if no group restricts it
	Tenant string  // the prefix of its addresses, with a slash; empty if it is no tenant
}

// An Action is something that a peer asks for.
type Action uint8

// The comment on each action describes the text argument of Decide. Actions without a comment take no text.
const (
	Send              Action = iota // an address, as the peer writes it
	Receive                         // an address, as the peer writes it
	Subscribe                       // a topic or a valid pattern
	SubscribeShared                 // a topic or a valid pattern
	SetPhase                        // the phase in a message annotation
	NameUser                        // the user-id of a message; empty if it cannot be read
	RelayUser                       // as for NameUser, but on a link that an edge router routes
	ServeSenders                    // the full name of an address whose messages go to the peer, a broker
	ServeReceivers                  // the full name of an address whose messages come from the peer, a broker
	ServeSubscription               // the full topic or valid pattern of a subscription whose messages go to the peer, a broker
	ClaimEdge                       // the ID of the edge router that the peer claims to be
	Tap                             // an address or a valid pattern; empty for a search
	TapWithoutPolicy                // as for Tap, at a router that has no policy
	SendToSome                      // the full name of a topic or pattern; it errs towards allowing, so each message is decided too
	Share                           // whether it may join a subscription that others use too, given the right to its topics
	ChangeRouter
	CloseConnection
	CreateLinkRoute

	// The parts of an attach.
	sendAnonymously
	transact
	createNode      // the address in a dynamic terminus, usually empty
	routeTargetNode // the address by which a dynamic target is link-routed
	routeSourceNode // the address by which a dynamic source is link-routed
	useCapability   // a capability of a terminus
)

// A Verdict is the result of a decision.
type Verdict struct {
	Address string      // the full name, if the action is on an address and is allowed
	Err     *amqp.Error // nil if the action is allowed
	Rule    string      // the group or tenant that refuses the action
}

// Decide allows or refuses an action. If the text of an allowed action is an address, the verdict has its full name, which
// may share memory with text.
func (p Principal) Decide(action Action, text string) Verdict {
	own, full, tenantErr := p.confine(action, text)
	if tenantErr == nil || action == Send || action == Receive { // if group and tenant both refuse these, the policy counts it
		if err := p.checkRights(action, own); err != nil {
			return p.refusedByGroup(err)
		}
	}
	if tenantErr != nil {
		return Verdict{Err: tenantErr, Rule: "tenant " + strconv.Quote(strings.TrimSuffix(p.Tenant, "/"))}
	}
	return Verdict{Address: full}
}

// Restricted reports whether there is any address that Decide may refuse or rename.
func (p Principal) Restricted() bool { return p.Rights.confines() || p.Tenant != "" }

func (p Principal) refusedByGroup(err *amqp.Error) Verdict {
	if p.Rights == nil {
		return Verdict{Err: err}
	}
	return Verdict{Err: err, Rule: p.Rights.By}
}
