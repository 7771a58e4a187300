package quota

// A Tier is a kind of user. The more clients it stands for, the further it may go into the reserve of a total.
type Tier uint8

// The tiers, in the order in which their heavy users are refused.
const (
	Connection Tier = iota // of a client, here or at an edge router
	Router                 // another interior router, whose addresses take memory here
	User
	Edge   // an edge router
	Tenant // or the user of edge routers
	Mesh   // another interior router, for a total that it applies to its own clients too
)

// reserves are what a heavy user of each tier leaves free, in parts of reserveUnit.
var reserves = [...]int64{Connection: 16, Router: 12, User: 8, Edge: 6, Tenant: 4, Mesh: 2}

const (
	reserveUnit = 128
	// lightShare is the part of what is free up to which a user is light.
	lightShare = 8
)

// Allows reports whether a user that holds so much of a total may take need more.
func Allows(t Tier, limit, free, held, need int64) bool {
	return need <= free && (!inReserve(t, limit, free) || held+need <= free/lightShare)
}

func inReserve(t Tier, limit, free int64) bool { return free < limit*reserves[t]/reserveUnit }

// A Total is something of which there is a limited amount.
type Total uint8

// The totals. Their numbers are part of the protocol between edge and interior routers.
const (
	Addresses         Total = iota // that this router announces
	AddressBytes                   // of their names
	MeshAddresses                  // that all routers announce
	Subscriptions                  // in the mesh
	SubscriptionBytes              // of their patterns and compiled filters
	Memory                         // for the links of edge routers, and the addresses of interior ones
	totals
)

// Usage is an amount of each total. As a limit, zero means none.
type Usage [totals]int64

func (u *Usage) add(o *Usage, sign int64) {
	for t, n := range o {
		u[t] += sign * n
	}
}

// A holding is what a user of some tier has.
type holding struct {
	tier Tier
	held *Usage
}
