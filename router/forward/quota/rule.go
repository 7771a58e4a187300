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

// reserves are the shares of a total that a heavy user of each tier must leave free, in units of 1/reserveUnit.
var reserves = [...]int64{Connection: 16, Router: 12, User: 8, Edge: 6, Tenant: 4, Mesh: 2}

const (
	reserveUnit = 128
	// lightShare divides the free amount of a total to give the maximum that a light user holds.
	lightShare = 8
)

// Allows reports whether a user of tier t, which already has held of a total, may take need more. Once the free amount is
// below the tier's reserve, only light users may.
func Allows(t Tier, limit, free, held, need int64) bool {
	return need <= free && (!inReserve(t, limit, free) || held+need <= free/lightShare)
}

func inReserve(t Tier, limit, free int64) bool { return free < limit*reserves[t]/reserveUnit }

// A Total is a limited resource that users share.
type Total uint8

// The totals. Their numbers are part of the protocol between edge and interior routers.
const (
	Addresses         Total = iota // that this router announces
	AddressBytes                   // of their names
	MeshAddresses                  // that all routers announce
	Subscriptions                  // in the mesh
	SubscriptionBytes              // of their patterns and compiled filters
	Memory                         // for the links of edge routers, and the addresses of interior ones
	NamedBytes                     // the memory of shared and durable subscriptions, which outlive their links
	totals
)

// Usage is an amount of each total. As a limit, zero means none.
type Usage [totals]int64

func (u *Usage) add(o *Usage, sign int64) {
	for t, n := range o {
		u[t] += sign * n
	}
}

// A holding is the usage of one user, together with the user's tier.
type holding struct {
	tier Tier
	held *Usage
}
