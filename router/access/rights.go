package access

import (
	"math"
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/qd"
)

// Anonymous is the user who has not logged in.
const Anonymous = "anonymous"

// Rights are what the peer of one connection may do. They do not change: a connection gets
// others when rules change. Nil are the rights to do everything.
type Rights struct {
	User string // who the peer is
	By   string // the rule that says so, for logs: "vhost V, group G"

	Alias string // another spelling of User; may be empty

	Senders, Receivers int // most links on which the peer may send and receive
	Sources, Targets   *Names

	DynamicSource bool
	Anonymous     bool // links without an address
	Proxy         bool // messages may name other users
	Waypoint      bool
	Fallback      bool
	LinkRoutes    bool // the peer may make link routes to itself
	Close         bool // the peer may close connections

	// EdgeProxy lets the peer name other users on link routes, if it is an edge router.
	EdgeProxy bool

	NoSharedSubscriptions bool
	// Tap lets the peer watch the messages of its sources.
	Tap bool

	// ReadOnly lets the peer look at what management shows, and change nothing.
	ReadOnly bool
}

// Looking are the rights to do everything but change what management shows.
func Looking() *Rights { return looking }

var looking = &Rights{
	By: "management is read-only without a login", Senders: math.MaxInt, Receivers: math.MaxInt, Sources: everything, Targets: everything,
	DynamicSource: true, Anonymous: true, Proxy: true, Waypoint: true, Fallback: true, LinkRoutes: true, ReadOnly: true,
}

var everything = func() *Names {
	n := &Names{all: true}
	n.reserved = n
	return n
}()

// coordinator is the name of the target of transactions.
const coordinator = "$coordinator"

// unbounded is the number of links that stands for any number.
const unbounded = math.MaxInt32

// Attach decides about a link that the peer asks for. Links tells how many others it has in the
// same direction.
func (r *Rights) Attach(a *frames.Attach, links func() int) *amqp.Error {
	if r == nil {
		return nil
	}
	most := r.Receivers
	if a.Role == amqp.RoleSender {
		most = r.Senders
	}
	switch {
	case most < unbounded && links() >= most:
		return amqp.Errorf(amqp.CondResourceLimitExceeded, "link disallowed by local policy")
	case a.Role == amqp.RoleSender && r.mayTarget(&a.Target), a.Role == amqp.RoleReceiver && r.maySource(a.Source):
		return nil
	}
	if need := r.missing(a); need != "" {
		return amqp.Errorf(amqp.CondUnauthorizedAccess,
			"link disallowed by local policy: the user's group needs %s", need)
	}
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "link disallowed by local policy")
}

// missing names the setting that a refused link without an address needs. Libraries attach such links by themselves.
func (r *Rights) missing(a *frames.Attach) string {
	sends, target := a.Role == amqp.RoleSender, a.Target.Target
	dynamic, anonymous := a.Source != nil && a.Source.Dynamic, false
	if sends {
		dynamic = target != nil && target.Dynamic
		anonymous = target != nil && !dynamic && target.Address == ""
	}
	switch {
	case sends && a.Target.Coordinator != nil:
		return coordinator + " in targets or targetPattern for transactions"
	case dynamic && !r.DynamicSource:
		return "allowDynamicSource for a temporary address"
	case anonymous && !r.Anonymous:
		return "allowAnonymousSender for a sender without an address"
	}
	return ""
}

// asUser applies a rule with each spelling of the user's name.
func (r *Rights) asUser(may func(text, user string) bool, text string) bool {
	return may(text, r.User) || r.Alias != "" && may(text, r.Alias)
}

func (r *Rights) mayTarget(f *messaging.TargetField) bool {
	t := f.Target
	switch {
	case f.Coordinator != nil:
		return r.asUser(r.Targets.MaySend, coordinator)
	case t == nil || !r.mayBe(t.Capabilities):
		return false
	case t.Dynamic:
		return r.DynamicSource && r.mayMake(t.DynamicNodeProperties, t.Address, r.Targets.MaySend)
	case t.Address == "":
		return r.Anonymous
	}
	return r.asUser(r.Targets.MaySend, t.Address)
}

func (r *Rights) maySource(s *messaging.Source) bool {
	switch {
	case s == nil || !r.mayBe(s.Capabilities):
		return false
	case s.Dynamic:
		return r.DynamicSource && r.mayMake(s.DynamicNodeProperties, s.Address, r.Sources.MayReceive)
	}
	return s.Address != "" && r.asUser(r.Sources.MayReceive, s.Address)
}

// mayMake tells whether the peer may ask for a node with these properties. If they have an address, a link route may
// lead to a broker, which makes the node and hears the address of the terminus, too.
func (r *Rights) mayMake(properties []byte, text string, may func(text, user string) bool) bool {
	route := qd.NodeAddress(properties)
	return route == "" || r.asUser(may, route) && (text == "" || r.asUser(may, text))
}

// mayBe tells whether a terminus may have capabilities.
func (r *Rights) mayBe(capabilities []amqp.Symbol) bool {
	return !slices.ContainsFunc(capabilities, func(c amqp.Symbol) bool {
		return c == qd.CapFallback && !r.Fallback || qd.IsWaypoint(c) && !r.Waypoint
	})
}

// Send decides about the target of a message on an anonymous link.
func (r *Rights) Send(to []byte) *amqp.Error {
	if r == nil || r.Targets.All() || r.Targets.MaySend(string(to), r.User) || r.Alias != "" && r.Targets.MaySend(string(to), r.Alias) {
		return nil
	}
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "policy violation on target: the user may not send to %.256q", to)
}

// SendIn decides about a message on an anonymous link that a client has given the phase of its address itself: it passes by
// a waypoint, or is only for receivers of last resort.
func (r *Rights) SendIn(phase byte) *amqp.Error {
	if r == nil || phase == address.PhaseDefault || phase == address.PhaseFallback && r.Fallback || phase != address.PhaseFallback && r.Waypoint {
		return nil
	}
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "policy violation on target: the user may not set the message annotation x-opt-qd.phase")
}

// May tells whether the peer may have a link to an address, which is empty for an anonymous one.
func (r *Rights) May(sends bool, text string) bool {
	if sends {
		return r.mayTarget(&messaging.TargetField{Target: &messaging.Target{Address: text}})
	}
	return r.maySource(&messaging.Source{Address: text})
}
