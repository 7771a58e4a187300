package access

import (
	"strconv"
	"strings"

	"sluice/amqp"
)

// A Principal is a peer as access decisions see it. The zero value is unrestricted.
type Principal struct {
	User   string
	Rights *Rights // nil if no group restricts it
	Tenant string  // the prefix of its addresses, with a slash; empty if it is no tenant
}

// An Action is something that a peer asks for.
type Action uint8

// The comments say what the text of a decision is. Actions without a comment have none.
const (
	Send             Action = iota // an address, as the peer writes it
	Receive                        // likewise
	Subscribe                      // a topic or a valid pattern
	SubscribeShared                // likewise
	SetPhase                       // the phase in a message annotation
	NameUser                       // the user-id of a message; empty if it cannot be read
	RelayUser                      // likewise, on a link that an edge router routes
	ServeSenders                   // the full name of an address whose messages go to the peer, a broker
	ServeReceivers                 // the full name of an address whose messages come from it
	ClaimEdge                      // the ID of the edge router that the peer claims to be
	Tap                            // an address or a valid pattern
	TapWithoutPolicy               // likewise, at a router that has no policy
	ChangeRouter
	CloseConnection
	CreateLinkRoute

	// The parts of an attach.
	sendAnonymously
	transact
	createNode      // the address in a dynamic terminus, usually empty
	routeTargetNode // the address by which a dynamic terminus is link-routed
	routeSourceNode // likewise
	useCapability   // a capability of a terminus
)

// A Verdict is the result of a decision.
type Verdict struct {
	Address string      // the full name, if the action is on an address and is allowed
	Err     *amqp.Error // nil if the action is allowed
	Rule    string      // the group or tenant that refuses it
}

// Decide resolves the text of an action, or refuses the action. The verdict's Address may share memory with text.
func (p Principal) Decide(action Action, text string) Verdict {
	own, full, tenantErr := p.confine(action, text)
	if tenantErr == nil || action == Send || action == Receive { // for these, the policy counts what both refuse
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
func (p Principal) Restricted() bool { return p.Rights != nil || p.Tenant != "" }

func (p Principal) refusedByGroup(err *amqp.Error) Verdict {
	if p.Rights == nil {
		return Verdict{Err: err}
	}
	return Verdict{Err: err, Rule: p.Rights.By}
}
