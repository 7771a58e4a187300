package preview

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address/filter"
	"sluice/router/address/subscription"
)

// An Address is the state of an address for messages of one provenance.
type Address struct {
	Destinations []Destination
	Waiting      int
	Full         bool // over its high watermark
	Delegates    bool // this edge router leaves the choice of a receiver to its interior router
	Reaches      bool // an edge router at which the messages enter is told that there are receivers
}

// A Destination is a link of this router, or the receivers behind a next hop.
type Destination struct {
	Link    *links.Sender // exactly one of Link and Hop is set
	Hop     *links.Hop    // the next-hop router
	Side    *links.Side   // the edge connection that it lies behind, if any
	Routers []string      // the routers behind Hop that have receivers
	Filter  *filter.Filter
	Cost    uint32

	Credit, Unsettled, Waiting int

	ByName   bool // messages are addressed to the one router in Routers
	Farther  bool // the address is closest, and another destination is nearer
	Skipped  bool // it is skipped because it is too slow
	Occupied bool // it is busy with a large message
	AtQuota  bool // it has reached its redelivery quota
	Full     bool // no more messages may be in flight to it
}

// A Subscription is a wildcard, shared or JMS subscription.
type Subscription struct {
	Key    string // of its hidden address
	Spec   subscription.Spec
	Filter *filter.Filter // the filter of a shared subscription
}

// A Binding leads from an exchange to an address.
type Binding struct {
	Key, To string
	Phase   byte
}

// A Route is where a link route would attach a link.
type Route struct {
	Conn    *transport.Conn
	Router  bool   // the peer is a router
	Target  string // the interior router with the broker, if that is known
	Address string // as the peer knows it
}
