package qd

import (
	"strings"

	"sluice/amqp"
	"sluice/router/address/reserved"
)

// Capabilities of connections.
const (
	// CapRelay says that a target without an address is taken, and that messages
	// name theirs.
	CapRelay amqp.Symbol = "ANONYMOUS-RELAY"
	// CapAuthz asks an authentication service for the addresses that a user may have.
	CapAuthz amqp.Symbol = "ADDRESS-AUTHZ"
	// CapStreaming says that messages that are not complete may come on links of
	// their own.
	CapStreaming amqp.Symbol = "qd.streaming-links"
)

// Capabilities of termini.
const (
	CapControl  amqp.Symbol = "qd.router"               // routing messages
	CapData     amqp.Symbol = "qd.router-data"          // the messages of many addresses
	CapDownlink amqp.Symbol = "qd.router-edge-downlink" // all that is inside an edge router; the source has its id
	CapFallback amqp.Symbol = "qd.fallback"             // a receiver for what nobody else takes
	CapWaypoint amqp.Symbol = "qd.waypoint"             // of a broker that messages pass through; ".1" to ".9" may follow
)

// Conditions with which links are refused.
const (
	CondForbidden      amqp.Condition = "qd:forbidden"
	CondConnectionRole amqp.Condition = "qd:connection-role"
	CondNoRoute        amqp.Condition = "qd:no-route-to-dest"
)

// Addresses of the services that an interior router has for edge routers.
const (
	Tracking  = reserved.Tracking
	Lookup    = reserved.Lookup
	Heartbeat = reserved.Heartbeat
)

// PropAddress is the first of the properties of a dynamic node, if a link route leads to that.
const PropAddress amqp.Symbol = "x-opt-qd.address"

// Product is what sluice says of itself in the property product of open.
const Product = "sluice"

// Properties of open.
const (
	PropConnection  amqp.Symbol = "qd.conn-id"             // int; the number of the connection
	PropCost        amqp.Symbol = "qd.inter-router-cost"   // int; what the connection costs
	PropAnnotations amqp.Symbol = "qd.annotations-version" // int; the form of the annotations of routers
)

// IsWaypoint tells whether a capability is that of a waypoint, whatever its phase.
func IsWaypoint(c amqp.Symbol) bool { return strings.HasPrefix(string(c), string(CapWaypoint)) }
