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

// A Group describes the items of one kind that are left out until there is room for them.
type Group struct {
	Kind   Kind
	Count  int
	Limit  string // the limit that is reached, as a noun phrase such as "131072 addresses for each router"
	Router string // for RemoteAddresses, their router; for RoutingMessages, the neighbour of the last message
	Memory bool   // the limit follows from memoryLimit
	Oldest string // for LocalAddresses, the key that has waited longest
}
