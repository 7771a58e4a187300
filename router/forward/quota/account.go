package quota

import (
	"sluice/amqp"
	"sluice/router/base/shrink"
)

// An Owner is the connection of an Account.
type Owner struct {
	Container, User, Tenant string
	Edge                    bool // it is an edge router
}

// An Account counts the resources that one connection holds. It needs no closing, since its Ledger knows it only while it
// has links.
type Account struct {
	ledger *Ledger
	owner  Owner

	held   Usage
	links  int
	groups []*group // its user, and its tenant if it has one; nil without links
}

// A group is the connections of one user or tenant.
type group struct {
	id       groupID
	held     Usage
	accounts int
}

type groupID struct {
	tier         Tier
	tenant, user string
}

// An Item is one direction of an address.
type Item struct {
	Key   string
	Sends bool // its links are those of senders
}

type item struct {
	links    int
	lightest *Account // the account with the least Memory when it added a link; nil once it has released a link to this item
}

// A Claim is the resources that one link needs.
type Claim struct {
	Item
	// Cost counts for the link's connection in any case. Links to the same Item share the address in the totals.
	Cost Usage
	// Subscribed says that the subscription exists already, here or at another router.
	Subscribed bool
	// Client is an edge router's report on the client behind the link; nil if there is no report.
	Client *Report
}

// Open returns the account of a connection.
func (l *Ledger) Open(o Owner) *Account { return &Account{ledger: l, owner: o} }

// Take charges a link to the account, or refuses it. Release is to be called once, when the link has ended.
func (a *Account) Take(c Claim) (release func(), refusal *amqp.Error) {
	l := a.ledger
	v := l.lock()
	defer l.mu.Unlock()
	it := l.items[c.Item]
	if it.links == 0 && l.overloadsUplink(a) {
		return nil, l.uplinkRefusal(a)
	}
	need := a.counted(c.Cost, it.links == 0)
	if c.Subscribed {
		need[Subscriptions], need[SubscriptionBytes], need[NamedBytes] = 0, 0, 0
	}
	a.enter()
	var buffer [5]holding
	if t, heavy, lacks := v.lacking(&need, a.holdings(buffer[:0], c.Client)); lacks {
		l.refused[t]++
		refusal = a.refusal(t, v.limit[t], heavy, c.Client != nil)
		a.leaveIfIdle()
		return nil, refusal
	}
	l.claimed.add(&need, 1)
	a.count(&c.Cost, 1)
	it.links++
	if it.lightest == nil || a.held[Memory] < it.lightest.held[Memory] {
		it.lightest = a
	}
	l.items[c.Item] = it
	key := c.Item
	cost := c.Cost
	return func() { a.release(key, cost) }, nil
}

// counted returns the part of a link's cost that counts for the totals. An address counts only for its first link. The
// memory of a client's links does not count, because its buffers.Holder limits that.
func (a *Account) counted(cost Usage, onlyLink bool) Usage {
	if !onlyLink {
		cost[Addresses], cost[AddressBytes], cost[MeshAddresses] = 0, 0, 0
	}
	if !a.owner.Edge {
		cost[Memory] = 0
	}
	return cost
}

func (a *Account) release(key Item, cost Usage) {
	l := a.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	it := l.items[key]
	it.links--
	if it.lightest == a {
		it.lightest = nil
	}
	l.items[key] = it
	if it.links == 0 {
		delete(l.items, key)
		l.items = shrink.Map(l.items, &l.maxItems)
	}
	freed := a.counted(cost, it.links == 0)
	l.claimed.add(&freed, -1)
	a.count(&cost, -1)
	a.leaveIfIdle()
}

// count adds a link to the account and its groups, or takes one off.
func (a *Account) count(cost *Usage, sign int64) {
	a.links += int(sign)
	a.held.add(cost, sign)
	a.ledger.held.add(cost, sign)
	for _, g := range a.groups {
		g.held.add(cost, sign)
	}
}

// enter registers the account with the ledger and its groups, unless it is already registered.
func (a *Account) enter() {
	if a.groups != nil {
		return
	}
	l := a.ledger
	o := &a.owner
	l.accounts[a] = struct{}{}
	ids := []groupID{{User, o.Tenant, o.User}}
	if o.Edge {
		ids[0].tier = Tenant
	}
	if o.Tenant != "" {
		ids = append(ids, groupID{tier: Tenant, tenant: o.Tenant})
	}
	for _, id := range ids {
		g := l.groups[id]
		if g == nil {
			g = &group{id: id}
			l.groups[id] = g
		}
		g.accounts++
		a.groups = append(a.groups, g)
	}
}

func (a *Account) leaveIfIdle() {
	if a.links > 0 {
		return
	}
	delete(a.ledger.accounts, a)
	for _, g := range a.groups {
		g.accounts--
		if g.accounts == 0 {
			delete(a.ledger.groups, g.id)
		}
	}
	a.groups = nil
}

// holdings appends the usage of each user (connection, login, edge router, tenant) to which a link is charged. An edge
// router that does not report on its clients counts as one client.
func (a *Account) holdings(list []holding, client *Report) []holding {
	if a.owner.Edge && client != nil {
		list = append(list, holding{Connection, &client.Connection}, holding{User, &client.User}, holding{Edge, &a.held})
	} else {
		list = append(list, holding{Connection, &a.held})
	}
	for _, g := range a.groups {
		list = append(list, holding{g.id.tier, &g.held})
	}
	return list
}
