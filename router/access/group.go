package access

import (
	"cmp"
	"strings"

	"sluice/amqp"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/wire/qd"
)

// coordinator is the name of the target of transactions.
const coordinator = "$coordinator"

// The first two texts are those of Qpid Dispatch.
var (
	errLink        = unauthorized("link disallowed by local policy")
	errUserID      = unauthorized("user_id proxy violation")
	errTransaction = groupNeeds(coordinator + " in targets or targetPattern for transactions")
	errDynamic     = groupNeeds("allowDynamicSource for a temporary address")
	errAnonymous   = groupNeeds("allowAnonymousSender for a sender without an address")
	errShared      = groupNeeds("allowSharedSubscriptions: yes for a shared subscription")
	errPhase       = unauthorized("policy violation on target: the user may not set the message annotation x-opt-qd.phase")
	errClose       = unauthorized("the user may not close connections; set allowAdminStatusUpdate: yes in the user's group")
	errLinkRoute   = unauthorized("the user may not make link routes; set allowDynamicLinkRoutes: yes in the user's group")
)

func unauthorized(format string, args ...any) *amqp.Error {
	return amqp.Errorf(amqp.CondUnauthorizedAccess, format, args...)
}

// groupNeeds returns the refusal of a link that needs more than its address. The text names the missing setting, because client
// libraries attach some of these links without the application asking for them.
func groupNeeds(setting string) *amqp.Error {
	return unauthorized("link disallowed by local policy: the user's group needs %s", setting)
}

func require(allowed bool, refusal *amqp.Error) *amqp.Error {
	if allowed {
		return nil
	}
	return refusal
}

// checkRights applies the rules of the principal's group.
func (p Principal) checkRights(action Action, text string) *amqp.Error {
	r := p.Rights
	switch {
	case action == Tap:
		return p.checkTap(text, true)
	case r == nil:
		return nil
	case action == TapWithoutPolicy:
		return p.checkTap(text, false)
	case action == ChangeRouter:
		return r.checkChange()
	case action == CloseConnection:
		return cmp.Or(r.checkChange(), require(r.Close, errClose))
	case action == NameUser:
		return require(p.mayName(text), errUserID)
	case action == RelayUser:
		return require(r.EdgeProxy || p.mayName(text), errUserID)
	case r.Unconfined:
		return nil
	}
	switch action {
	case Send:
		if r.maySend(text) {
			return nil
		}
		return unauthorized("policy violation on target: the user may not send to %.256q", text)
	case routeTargetNode: // a tenant's group lists the short name, or the full one if the client writes that
		return require(r.maySend(text) || r.maySend(strings.TrimPrefix(text, p.Tenant)), errLink)
	case routeSourceNode:
		return require(r.mayReceive(text) || r.mayReceive(strings.TrimPrefix(text, p.Tenant)), errLink)
	case Receive:
		return require(r.mayReceive(text), errLink)
	case Subscribe, SubscribeShared:
		return r.checkPattern(text, action == SubscribeShared)
	case Share:
		return require(!r.NoSharedSubscriptions, errLink)
	case SendToSome:
		topics, err := address.ParsePattern(text)
		return require(err != nil || r.MayServe(true, p.Tenant, topics), errLink)
	case sendAnonymously:
		return require(r.Anonymous, errAnonymous)
	case transact:
		return require(r.maySend(coordinator), errTransaction)
	case createNode:
		return require(r.DynamicSource, errDynamic)
	case useCapability:
		return require(r.mayUseCapability(amqp.Symbol(text)), errLink)
	case SetPhase:
		return require(r.maySetPhase(text), errPhase)
	case ServeSenders:
		return checkServing(r.mayReceive(text), text, "sources")
	case ServeReceivers:
		return checkServing(r.maySend(text), text, "targets")
	case ServeSubscription:
		return checkServing(r.checkPattern(text, false) == nil, text, "sources")
	case ClaimEdge:
		return r.checkEdgeID(text)
	case CreateLinkRoute:
		return require(r.LinkRoutes, errLinkRoute)
	}
	return errLink
}

func (r *Rights) checkChange() *amqp.Error {
	if r.ReadOnly == "" {
		return nil
	}
	return unauthorized("management is read-only %s", r.ReadOnly)
}

func (r *Rights) maySend(text string) bool {
	return r.Targets.MaySend(text, r.User) || (r.Alias != "" && r.Targets.MaySend(text, r.Alias))
}

func (r *Rights) mayReceive(text string) bool {
	return text != "" && r.asUser(r.Sources.MayReceive, text)
}

func (r *Rights) mayUseCapability(c amqp.Symbol) bool {
	if c == qd.CapFallback {
		return r.Fallback
	}
	return r.Waypoint || !qd.IsWaypoint(c)
}

// maySetPhase reports whether a message may have the given phase. Any phase but the default needs a permission, because the
// message would bypass a waypoint, or go only to fallback receivers.
func (r *Rights) maySetPhase(phase string) bool {
	if phase == string(address.PhaseFallback) {
		return r.Fallback
	}
	return r.Waypoint || phase == string(address.PhaseDefault)
}

func (p Principal) mayName(user string) bool {
	isOwn := user != "" && (user == p.User || user == p.Rights.Alias)
	return isOwn || p.Rights.Proxy
}

// checkServing returns the refusal for a broker that may not serve an address, or nil if allowed is true. A broker may serve
// only addresses to which it could attach itself. The attribute is the group setting that the refusal names.
func checkServing(allowed bool, text, attribute string) *amqp.Error {
	if allowed {
		return nil
	}
	return unauthorized("the policy does not let the container serve %.256q; add the address to the %s of its group", text, attribute)
}

func (p Principal) checkTap(source string, hasPolicy bool) *amqp.Error {
	r, isPattern := p.Rights, subscription.IsPattern(source)
	switch {
	case hasPolicy && (r == nil || !r.Tap):
		return unauthorized("user %.128q may not tap; set allowTap: yes in the user's group", p.User)
	case !hasPolicy && (r.ReadOnly != "" || !r.maySend(address.Management)):
		return unauthorized("user %.128q may not tap: without a policy, only those who may change the router can; "+
			"connect as a user who may, for example from the router's machine, or set allowTap in a policy", p.User)
	case source == "": // each finding of a search is decided later
	case isPattern && r.checkPattern(source, false) != nil:
		return unauthorized("%q matches addresses that user %.128q may not receive from; use a narrower pattern, or extend the sources of the user's group", source, p.User)
	case !isPattern && !r.mayReceive(source):
		return unauthorized("user %.128q may not receive from %q; add it to the sources of the user's group", p.User, source)
	}
	return nil
}
