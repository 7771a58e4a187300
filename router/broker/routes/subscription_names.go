package routes

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/router/broker/relay"
)

// A broker names a subscription after the container-id and the link name. Clients share the
// router's container-id, so their identity goes into the link name. A broker with shared
// subscriptions ignores what follows the first "|", so there it must come before that:
//
//	durable                 NAME@CLIENT%USER:TENANT
//	shared                  NAME@CLIENT%USER:TENANT|SUFFIX
//	shared and global       NAME@%USER:TENANT|SUFFIX
//
// Earlier releases had no tenant there, named a shared link NAME|SUFFIX@CLIENT%USER, and added nothing to the name of an
// unshared link that is onlyDurable. A durable subscription that exists only under such a name keeps it.

// A subscriptionName holds the names that a receiver may have at such a broker: the present name, and the former one that
// earlier releases used.
type subscriptionName struct {
	present, former string
	kind            []amqp.Symbol // the result of subscriptionKind; nil if the broker has no shared subscriptions
	// contested says that the former name, up to its first "|", may be the present one of another user or tenant.
	contested bool
}

// ownerSuffix matches the end of a present name that has a user or a tenant, or is global. Its group captures the user and
// the tenant.
var ownerSuffix = regexp.MustCompile(`@(?:[^@%]*%([\w.~+%:-]+)|%)$`)

// subscriptionNameOf returns the names of a receiver. The name in q.Forward must be the result of linkName, which any other
// broker would get. Own is the client's name for the link.
func subscriptionNameOf(q *relay.Request, own string) *subscriptionName {
	n := &subscriptionName{former: q.Forward.Name}
	name := own
	suffix := ""
	if sharesSubscriptions(q.To) {
		name, _, _ = strings.Cut(own, "|")
		suffix, n.kind = own[len(name):], subscriptionKind(q.Attach)
	}
	container, user, _ := strings.Cut(q.Client.Name, "%")
	user = strings.ReplaceAll(user, ":", "%3A") // routers escape ":", but an edge router may send any name
	tenant := strings.TrimSuffix(q.Client.Tenant, "/")
	owned := n.former != own // the terminus outlives the connection
	if owned && tenant != "" {
		n.former = withOwner(own, container, user) // without an alias that it got on its way
	}
	account := user
	if tenant != "" {
		account += ":" + url.QueryEscape(tenant)
	}
	claimed := ownerSuffix.FindStringSubmatch(name)
	impersonates := claimed != nil || ownerSuffix.MatchString(own)
	container = strings.ReplaceAll(container, "|", "_")
	switch {
	case slices.Contains(n.kind, capGlobal):
		n.present = name + "@%" + account + suffix
	case n.kind != nil, claimed != nil:
		n.present = withOwner(name, container, account) + suffix
	case owned && tenant != "", !owned && impersonates, onlyDurable(q.Attach):
		// The broker does not cut the name of an unshared subscription.
		n.present = withOwner(own, container, account)
	default:
		n.present = n.former
	}
	if !owned && impersonates {
		n.former = n.present // the former name may be the present one of another client
	}
	n.contested = claimed != nil && suffix != "" && claimed[1] != account
	return n
}

func withOwner(name, container, account string) string {
	if account == "" {
		return name + "@" + container
	}
	return name + "@" + container + "%" + account
}

func errContested(name string) *amqp.Error {
	return amqp.Errorf(amqp.CondNotAllowed, "the link name %.256q could stand for another user's subscription, because it has @ and %% before a |; "+
		"rename the link, and receive any backlog from the broker's queue of that name", name)
}
