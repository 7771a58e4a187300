package omitted

// A Kind says what is left out.
type Kind string

const (
	LocalAddresses  Kind = "local-addresses"  // are not announced, so other routers cannot send to them
	RemoteAddresses Kind = "remote-addresses" // are not stored, so this router cannot send to them
	LocalSummaries  Kind = "local-summaries"  // are not announced, so other routers send unwanted messages
	RemoteSummaries Kind = "remote-summaries" // are not compiled, so this router sends unwanted messages
	RoutingMessages Kind = "routing-messages" // are dropped, so addresses become known later
)

// A Group is the items of one kind that wait for room.
type Group struct {
	Kind   Kind
	Count  int
	Limit  string // the one that is reached, as a noun phrase such as "131072 addresses for each router"
	Router string // whose RemoteAddresses they are, or the neighbour of the last of the RoutingMessages
	Memory bool   // the limit follows from memoryLimit
	Oldest string // the key of the LocalAddresses that has waited longest
}
