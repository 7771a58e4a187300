package wire

import (
	"sluice/amqp"
	"sluice/router/address"
)

// Capabilities of connections. An open frame may have to fit into 512 bytes, so the features of a release share one.
const (
	// CapSure says that an unsettled transfer with the state accepted is a message whose sender wants no outcome.
	CapSure amqp.Symbol = "sluice.sure" // 85a47b2
	// CapCredit stands for links.Peer.MeshCredit.
	CapCredit amqp.Symbol = "sluice.mesh-credit" // c14badb
	// CapFilters stands for links.Peer.Filters.
	CapFilters amqp.Symbol = "sluice.subscriptions" // c14badb
	// CapTethers stands for the protocol of package tether.
	CapTethers amqp.Symbol = "sluice.tether" // c14badb
	// CapTopics stands for confirmations, and for FilterParts, Redelivers and Losses of links.Peer.
	CapTopics amqp.Symbol = "sluice.topics" // f7196ab
	// CapTurns stands for links.Peer.Turns.
	CapTurns amqp.Symbol = "sluice.turns" // f7196ab
)

// Capabilities of links. A value follows those that end in a colon.
const (
	// CapClient has the ID of the client whose link is routed; see package tether.
	CapClient = "sluice.client:" // c14badb
	// CapTether marks the tether of the client with that ID.
	CapTether = "sluice.tether:" // c14badb
	// CapDedicated answers a link that is routed to a dedicated connection.
	CapDedicated = "sluice.dedicated" // c14badb
	// CapTenant has the tenant of the client whose link is routed.
	CapTenant = "sluice.tenant:" // f7196ab
	// CapOrdered answers a coordinator link, with the container-id of a router that keeps a discharge behind its
	// messages. Older routers pass it on, hence the id.
	CapOrdered = "sluice.ordered:" // f7196ab
	// CapToken answers a coordinator link, with the token of the router at the broker. The routers in between pass it
	// on.
	CapToken = "sluice.token:" // f7196ab
	// CapSearchAt has the ID of the router whose brokers are to be searched; see routes/search.go.
	CapSearchAt = "sluice.search:" // f7196ab
	// CapWaypointPhase has the phase of a link that follows a coordinator to a waypoint; see routes/waypoints.go.
	CapWaypointPhase = "sluice.waypoint:" // f7196ab
	// CapRoutes asks for KeyInbound on the tracking link.
	CapRoutes amqp.Symbol = "sluice.routes" // f7196ab
	// CapTap answers the attach of a tap, even if a refusal follows. It is also the link property that has the request,
	// as JSON.
	CapTap amqp.Symbol = "sluice.tap" // f7196ab
)

// Properties of connections.
const (
	// PropInstance is a ulong that changes when an edge router restarts.
	PropInstance amqp.Symbol = "sluice.instance" // 85a47b2
	// PropTransient is true for an edge router whose replacement will have another name.
	PropTransient amqp.Symbol = "sluice.transient" // 85a47b2
	// PropRules is the digest of a router's address rules; see package drift.
	PropRules = "sluice.rules" // c14badb
	// PropSettings is the digest of the settings that matter to the connection's role.
	PropSettings = "sluice.settings" // f7196ab
)

// Properties of links.
const (
	// PropHeld has a quota.Report: a list of longs, two for each total. Other routers ignore it.
	PropHeld amqp.Symbol = "sluice.held" // f7196ab
)

// Hidden addresses.
const (
	// protocol is the address, inside a router, of credit messages.
	protocol = address.Protocol // 85a47b2
	// SubscriptionPrefix begins the address of a wildcard or shared subscription.
	SubscriptionPrefix = "_" + protocol + "/s/" // c14badb
	// RulesTarget takes a neighbour's settings when the digests differ.
	RulesTarget = "$sluice.rules" // c14badb
	// ConfirmTarget takes an edge router's requests for confirmation.
	ConfirmTarget = "_" + protocol + "/confirm" // f7196ab
	// AutoLinksTarget takes the tracking messages in which an edge router lists its auto-links.
	AutoLinksTarget = "_" + protocol + "/auto-links" // f7196ab
	// TapSource is the source of a tap. Older routers refuse it as reserved.
	TapSource = "_local/" + protocol + "/tap" // f7196ab
)

// Keys that interior routers announce like those of addresses and link routes. Older routers pass them on.
const (
	// KeyCredit precedes the ID of a router that gives credit to other routers.
	KeyCredit = "M0_" + protocol + "/" // 85a47b2
	// KeySummary precedes a filter summary; see network/summaries.go.
	KeySummary = KeyCredit + "f/" // c14badb
	// KeyConfirmer precedes the ID of a router that confirms subscriptions.
	KeyConfirmer = KeyCredit + "c/" // f7196ab
	// KeyAutoLink precedes an address that has an out auto-link, also in tracking messages; see routes/autolinked.go.
	KeyAutoLink = "C$autolink-" // f7196ab
	// KeyIdleCoordinator stands for a route for $coordinator that has no broker now.
	KeyIdleCoordinator = "C$coordinator-unavailable" // f7196ab
)

// Keys of tracking messages, besides those of addresses.
const (
	// KeyConfirm asks an edge router for confirmation.
	KeyConfirm = "" // f7196ab
	// KeySubscribed precedes the key of an address that has implicit subscriptions, and asks an edge router for all its
	// messages. No other key begins like this.
	KeySubscribed = "subscribed:" // f7196ab
	// KeyInbound precedes the pattern of a link route on which clients send. Alone, it ends the list.
	KeyInbound = "E" // f7196ab
)
