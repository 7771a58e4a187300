package quota

import (
	"fmt"

	"sluice/amqp"
)

// wording describes each total: the words that follow an amount of it, and advice on how to use less.
var wording = [totals]struct {
	name, remedy string
	bytes        bool
}{
	Addresses:         {"addresses with receivers", "close unused receivers, use dynamic addresses for replies, or connect to another interior router", false},
	AddressBytes:      {"of address names", "close unused receivers, use shorter addresses, or connect to another interior router", true},
	MeshAddresses:     {"addresses in the mesh", "close unused receivers, or use dynamic addresses for replies", false},
	Subscriptions:     {"wildcard, shared and JMS subscriptions in the mesh", "use fewer, broader patterns", false},
	SubscriptionBytes: {"of subscription patterns and filters in the mesh", "use fewer subscriptions, or shorter patterns and filters", true},
	Memory:            {"of memory for other routers' links and addresses", "close unused links, or raise the interior router's memoryLimit", true},
	NamedBytes:        {"of memory for shared and durable subscriptions, including absent ones", "reuse the names of subscriptions, end those that are no longer needed, or raise memoryLimit", true},
}

// Amount formats n in the unit of the total.
func (t Total) Amount(n int64) string {
	switch {
	case !wording[t].bytes:
		return fmt.Sprint(n)
	case n < 1<<20:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
}

// Describe names n of the total, such as "131072 addresses with receivers".
func (t Total) Describe(n int64) string { return t.Amount(n) + " " + wording[t].name }

// Remedy says how to use less of the total.
func (t Total) Remedy() string { return wording[t].remedy }

// name returns the words with which a refusal names the user of a tier. The refusal of an edge router's link is read in
// that router's log and by its other clients, to whom "this connection" would mean their own.
func (a *Account) name(t Tier, reported bool) string {
	edge := fmt.Sprintf("edge router %q", a.owner.Container)
	switch {
	case !a.owner.Edge && t == Connection:
		return "this connection"
	case !a.owner.Edge && t == User:
		return "this connection's user"
	case !a.owner.Edge:
		return "this connection's tenant"
	case t == Tenant:
		return "the site or tenant of " + edge
	case t == User:
		return "a user at " + edge
	case t == Connection && reported:
		return "a client of " + edge
	}
	return edge
}

// minorShare divides a limit to give the usage below which a refusal blames other connections instead of the refused user.
const minorShare = 100

// refusal returns the error for a refused link. The flag reported says that an edge router has sent a Report on its client.
func (a *Account) refusal(t Total, limit int64, heavy holding, reported bool) *amqp.Error {
	router := "the router"
	if a.owner.Edge {
		router = "the interior router"
	}
	who := a.name(heavy.tier, reported)
	held := t.Amount(heavy.held[t])
	if heavy.held[t] < limit/minorShare {
		return amqp.Errorf(amqp.CondResourceLimitExceeded, "%s is near its limit of %s because of other connections: %s has only %s; "+
			"try again later, or find the heaviest with sluice stat problems", router, t.Describe(limit), who, held)
	}
	return amqp.Errorf(amqp.CondResourceLimitExceeded, "%s is near its limit of %s, and %s already has %s; %s",
		router, t.Describe(limit), who, held, t.Remedy())
}

// A Culprit is the connection that holds the most of a total, among those of the user that holds the most.
type Culprit struct {
	Owner
	Links       int
	Held        int64
	Connections int   // number of connections of its user
	UserHeld    int64 // the amount that those connections hold together
}

// A Shortage is a total for which links have been refused, and of which no more than the reserve is free.
type Shortage struct {
	Total   Total
	Limit   int64
	Refused uint64
	Culprit Culprit // zero if no connection here holds any
}

// Shortages returns the current shortages. It resets the refusal count of each total that has room again.
func (l *Ledger) Shortages() (list []Shortage) {
	v := l.lock()
	defer l.mu.Unlock()
	for t := range totals {
		if v.limit[t] == 0 || !inReserve(Connection, v.limit[t], v.free[t]) {
			l.refused[t] = 0
		}
		if l.refused[t] > 0 {
			list = append(list, Shortage{t, v.limit[t], l.refused[t], l.culprit(t)})
		}
	}
	return list
}

func (l *Ledger) culprit(t Total) (c Culprit) {
	for a := range l.accounts {
		if t == Memory && !a.owner.Edge && l.uplink.waiting == 0 {
			continue // a client's links count only at its edge router
		}
		user := a.groups[0]
		if user.held[t] > c.UserHeld || (user.held[t] == c.UserHeld && a.held[t] > c.Held) {
			c = Culprit{a.owner, a.links, a.held[t], user.accounts, user.held[t]}
		}
	}
	return c
}
