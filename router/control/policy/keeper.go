package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"sluice/amqp"
	"sluice/router/access"
)

// A Keeper lets connections in, and counts them. It is safe for concurrent use.
type Keeper struct {
	most atomic.Int64 // policy.maxConnections

	// Counters of the policy entity.
	Processed, Denied, Current, LinksDenied, SizeDenied atomic.Uint64

	loading sync.Mutex // held while rules change

	mu    sync.Mutex // guards the fields below
	rules *Rules
	open  map[*Guest]uint64 // with the order in which they have come
	came  uint64
	hosts map[string]*Visits
}

// A Guest is a connection that has been let in.
type Guest struct {
	Caller
	Peer   string // its address and port
	keeper *Keeper
	terms  Terms       // guarded by the keeper
	visits *Visits     // to its vhost, likewise; nil while there are no vhost policies
	denied atomic.Bool // it was refused a link

	// Change is called when rules have changed: the connection has other rights now, or has to
	// end. It may take the lock of the connection.
	Change func(*access.Rights, *amqp.Error)
}

// Terms are what rules say of a guest.
type Terms struct {
	Vhost  string // its hostname; empty while there are no vhost policies
	Rights *access.Rights
	Limits Limits
	Tenant string // see access.Principal; it never changes for a guest
}

// Terms are those that hold now. Change tells of others later.
func (g *Guest) Terms() Terms {
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	return g.terms
}

// NearLimit reports whether more than half of any connection limit that applies to the guest is in use.
func (g *Guest) NearLimit() bool {
	k := g.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	if 2*int64(k.Current.Load()) > k.most.Load() {
		return true
	}
	v, d := g.visits, k.rules.Decide(g.Caller)
	if v == nil || d.group == nil {
		return false
	}
	return 2*v.current > d.vhost.MaxConnections || 2*v.perUser[g.User] > d.PerUser() || 2*v.perHost[g.Host.String()] > d.PerHost()
}

// Visits are what a vhost has seen.
type Visits struct {
	Approved, Denied                                       uint64
	SessionsDenied, SendersDenied, ReceiversDenied, TooBig atomic.Uint64
	perUser, perHost                                       map[string]int // connections
	current                                                int
}

// New returns a keeper with rules.
func New(r *Rules) *Keeper {
	k := &Keeper{rules: r, open: make(map[*Guest]uint64), hosts: make(map[string]*Visits)}
	k.most.Store(int64(r.policy.MaxConnections))
	return k
}

// Accept counts a connection that has been accepted. False means that there are too many. Left
// is called when it has ended.
func (k *Keeper) Accept() bool {
	k.Processed.Add(1)
	if n := k.Current.Add(1); int64(n) > k.most.Load() {
		k.Current.Add(^uint64(0))
		k.Denied.Add(1)
		return false
	}
	return true
}

// Left is called for each connection that was accepted, when it has ended.
func (k *Keeper) Left() { k.Current.Add(^uint64(0)) }

// refusal is what the peer hears, which begins as Qpid Dispatch says it.
func refusal(why string) *amqp.Error {
	return amqp.Errorf(amqp.CondResourceLimitExceeded, "connection disallowed by local policy, because %s", why)
}

// Open decides about a connection whose open has come. A reason refuses it.
func (k *Keeper) Open(c Caller, peer string, change func(*access.Rights, *amqp.Error)) (g *Guest, refused *amqp.Error, reason string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	g = &Guest{Caller: c, Peer: peer, keeper: k, Change: change}
	if refused, reason = k.enter(g); refused != nil {
		return nil, refused, reason
	}
	if g.visits != nil {
		g.visits.Approved++
	}
	k.came++
	k.open[g] = k.came
	return g, nil, ""
}

var (
	errNoRight   = refusal("the user has no right to connect")
	errCrowded   = refusal("there are too many connections")
	errNewTenant = amqp.Errorf(amqp.CondConnectionForced, "the tenant of the connection has changed, so the client must connect again")
)

// enter decides about a guest, and counts it. If it cannot come in, the reason is only for the log.
func (k *Keeper) enter(g *Guest) (refused *amqp.Error, reason string) {
	p, d := k.rules.Admit(g.Caller)
	switch {
	case d.invalid != nil:
		return d.invalid, d.Refused
	case !k.rules.Enabled():
		g.visits, g.terms = nil, Terms{Rights: p.Rights, Tenant: p.Tenant}
		return nil, ""
	case d.vhost == nil:
		k.Denied.Add(1)
		return errNoRight, d.Refused
	}
	v := k.visits(d.Vhost)
	host := g.Host.String()
	switch {
	case d.Refused != "":
		v.Denied++
		return errNoRight, d.Refused
	case g.Connector: // this router wants the connection
	case v.current >= d.vhost.MaxConnections:
		reason = fmt.Sprintf("the limit maxConnections of vhost %q is reached: it has %d connections", d.Vhost, v.current)
	case v.perUser[g.User] >= d.PerUser():
		reason = fmt.Sprintf("the limit maxConnectionsPerUser of vhost %q is reached: user %q has %d connections", d.Vhost, g.User, v.perUser[g.User])
	case v.perHost[host] >= d.PerHost():
		reason = fmt.Sprintf("the limit maxConnectionsPerHost of vhost %q is reached: host %s has %d connections", d.Vhost, host, v.perHost[host])
	}
	if reason != "" {
		v.Denied++
		return errCrowded, reason
	}
	g.visits, g.terms = v, Terms{d.Vhost, p.Rights, k.rules.limits(&d), p.Tenant}
	v.current++
	v.perUser[g.User]++
	v.perHost[host]++
	return nil, ""
}

func (k *Keeper) visits(vhost string) *Visits {
	v := k.hosts[vhost]
	if v == nil {
		v = &Visits{perUser: make(map[string]int), perHost: make(map[string]int)}
		k.hosts[vhost] = v
	}
	return v
}

// Regroup decides about the guest again when an identity provider has put him into other groups.
func (g *Guest) Regroup(groups []string) {
	k := g.keeper
	k.loading.Lock()
	defer k.loading.Unlock()
	k.mu.Lock()
	if _, in := k.open[g]; !in || slices.Equal(groups, g.Groups) {
		k.mu.Unlock()
		return
	}
	g.leave()
	g.Groups = groups
	c := k.again(g)
	k.mu.Unlock()
	g.Change(c.rights, c.err)
}

// A change is what comes of a guest who has been decided about again.
type change struct {
	guest  *Guest
	rights *access.Rights
	err    *amqp.Error
}

// again decides about a guest who has left.
func (k *Keeper) again(g *Guest) change {
	c, before := change{guest: g}, g.terms
	if refused, reason := k.enter(g); refused != nil {
		c.err = refusal(reason)
		if refused != errCrowded { // a permission has been withdrawn, and no limit has been reached
			c.err.Condition = amqp.CondUnauthorizedAccess
		}
	} else if g.terms.Tenant != before.Tenant { // its links have the names of another address space
		g.leave()
		g.terms, c.err = before, errNewTenant
	}
	if c.err != nil {
		delete(k.open, g)
	}
	c.rights = g.terms.Rights
	return c
}

// Close forgets a guest whose connection has ended.
func (g *Guest) Close() {
	k := g.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, in := k.open[g]; in {
		delete(k.open, g)
		g.leave()
	}
}

func (g *Guest) leave() {
	v := g.visits
	if v == nil {
		return
	}
	v.current--
	less(v.perUser, g.User)
	less(v.perHost, g.Host.String())
}

// less counts one less, and keeps no zeros.
func less(m map[string]int, key string) {
	if m[key]--; m[key] == 0 {
		delete(m, key)
	}
}

// Refused counts a link that the guest may not have.
func (g *Guest) Refused(role amqp.Role) {
	g.keeper.mu.Lock()
	v := g.visits
	g.keeper.mu.Unlock()
	if v == nil {
		return
	}
	g.keeper.LinksDenied.Add(1)
	g.denied.Store(true)
	if role == amqp.RoleSender {
		v.SendersDenied.Add(1)
	} else {
		v.ReceiversDenied.Add(1)
	}
}

// TooLarge counts a message of the guest that was too large.
func (g *Guest) TooLarge() {
	g.keeper.SizeDenied.Add(1)
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	if g.visits != nil {
		g.visits.TooBig.Add(1)
	}
}

// TooManySessions counts a session that the guest may not have.
func (g *Guest) TooManySessions() {
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	if g.visits != nil {
		g.visits.SessionsDenied.Add(1)
	}
}

// Denied tells whether the guest was refused a link, and how many links its vhost has refused to all.
func (g *Guest) Denied() (senders, receivers uint64, any bool) {
	if !g.denied.Load() {
		return 0, 0, false
	}
	g.keeper.mu.Lock()
	defer g.keeper.mu.Unlock()
	if g.visits == nil {
		return 0, 0, false
	}
	return g.visits.SendersDenied.Load(), g.visits.ReceiversDenied.Load(), true
}

// Load puts other rules into force. Each guest is decided about again, the oldest first.
func (k *Keeper) Load(r *Rules) {
	k.loading.Lock()
	defer k.loading.Unlock()
	var changes []change
	k.mu.Lock()
	k.rules = r
	k.most.Store(int64(r.policy.MaxConnections))
	guests := k.guests()
	for _, g := range guests {
		g.leave()
	}
	for _, g := range guests {
		changes = append(changes, k.again(g))
	}
	k.mu.Unlock()
	for _, c := range changes {
		c.guest.Change(c.rights, c.err)
	}
}

// guests are those that there are, the oldest first.
func (k *Keeper) guests() []*Guest {
	return slices.SortedFunc(maps.Keys(k.open), func(a, b *Guest) int { return cmp.Compare(k.open[a], k.open[b]) })
}

// Rules are those in force.
func (k *Keeper) Rules() *Rules {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.rules
}

// Statistics are what management shows of a vhost.
type Statistics struct {
	Vhost                                                            string
	Approved, Denied, Current                                        uint64
	PerUser, PerHost                                                 map[string][]string // peers
	SessionsDenied, SendersDenied, ReceiversDenied, MessagesTooLarge uint64
}

// Statistics are those of all vhosts that somebody has come to, by name.
func (k *Keeper) Statistics() (list []Statistics) {
	k.mu.Lock()
	defer k.mu.Unlock()
	at := make(map[*Visits]int) // in the list
	for _, name := range slices.Sorted(maps.Keys(k.hosts)) {
		v := k.hosts[name]
		at[v] = len(list)
		list = append(list, Statistics{
			Vhost: name, Approved: v.Approved, Denied: v.Denied, Current: uint64(v.current),
			PerUser: make(map[string][]string), PerHost: make(map[string][]string),
			SessionsDenied: v.SessionsDenied.Load(), SendersDenied: v.SendersDenied.Load(), ReceiversDenied: v.ReceiversDenied.Load(),
			MessagesTooLarge: v.TooBig.Load(),
		})
	}
	for _, g := range k.guests() {
		if g.visits != nil {
			s, host := &list[at[g.visits]], g.Host.String()
			s.PerUser[g.User] = append(s.PerUser[g.User], g.Peer)
			s.PerHost[host] = append(s.PerHost[host], g.Peer)
		}
	}
	return list
}
