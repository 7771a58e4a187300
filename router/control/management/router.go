package management

import (
	"crypto/x509"
	"time"

	"sluice/amqp/encoding"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/management/trace"
	"sluice/router/control/measure"
	"sluice/router/control/oauth"
	"sluice/router/control/policy"
	"sluice/router/control/tlsprofile"
	"sluice/router/forward/traffic"
)

// A Router is what is managed. Its methods may be called from any goroutine and
// without any lock. They look at live state in short holds, one entity at a
// time; an entity may have gone between the call that lists it and that which
// looks at it.
type Router interface {
	State
	Reports
	Entities
	Rules
	Brokers
	Policies
	Reloader
}

// State is what the router does now: its connections, links and addresses, and the
// network.
type State interface {
	// Self is the router entity of the configuration.
	Self() config.Router
	// Overview adds up all that there is, with Totals: it takes longer than other
	// methods.
	Overview() measure.Snapshot

	// Connections are the numbers of those with peers, ascending.
	Connections() []uint64
	Connection(id uint64) (Connection, bool)
	// CloseConnection closes one with amqp:connection:forced. One that has ended
	// already is no error.
	CloseConnection(id uint64) error
	// TraceConnection has every frame of one logged, or no more.
	TraceConnection(id uint64, on bool) error

	// FindLinks returns the numbers of links with peers, ascending, and whether further ones may follow.
	FindLinks(LinkRange) (ids []uint64, more bool)
	Link(id uint64) (Link, bool)
	// DetachLink detaches one with amqp:link:detach-forced.
	DetachLink(id uint64) error

	// Unsubscribe ends the named subscription whose hidden address has this key. It fails if the subscription is declared or has
	// a worker.
	Unsubscribe(key string) error

	// FindAddresses returns the keys of the addresses that a link uses, in order. It omits the keys that fail the filter.
	FindAddresses(NameFilter) []string
	Address(key string) (Address, bool)

	// Nodes are the interior routers of the network, this one first; none for a
	// router that is alone.
	Nodes() []Node
	// Problems are what is wrong now. Forget takes a router off the list of those that are lost; false if it is not there.
	Problems() []measure.Problem
	Forget(router string) bool
	// Pools are those of buffers, the smallest first.
	Pools() []Pool
	// Memory returns the pool that is charged for the rows that management retains between requests.
	Memory() *buffers.Pool
	// Confined reports whether this is an edge router that may not use the management of other routers.
	Confined() bool
}

// Reports are the read-only views that sluice adds to the entities of Qpid Dispatch.
type Reports interface {
	// FindTraffic returns the addresses that clients and brokers use at this router and whose names pass the filter, sorted
	// by name. The total has the outcomes of messages, summed over all addresses that the router has ever had.
	FindTraffic(NameFilter) (rows []traffic.Address, total links.BalanceCounts)
	// FindSubscriptions returns the named subscriptions that the router knows of, and the other subscriptions of its own clients.
	// It may omit those for which match, unless that is nil, returns false. Match may read Kind, Key, Address, Share, Container and
	// Filter.
	FindSubscriptions(match func(*measure.Subscription) bool) []measure.Subscription
	// Refusals returns the recent refusals, the most frequent first.
	Refusals() []measure.Refusal
	// LoadedCertificates returns the certificates of all TLS profiles.
	LoadedCertificates() []tlsprofile.Loaded
	// UnreachableRouters returns the IDs of the routers that may hold messages, and that this router cannot reach.
	UnreachableRouters() []string
	// StoppedRouters returns the routers that have shut down cleanly, and have neither returned nor been forgotten.
	StoppedRouters() []measure.StoppedRouter
	// LoginsJSON describes the open connections, for "check --diff".
	LoginsJSON() ([]byte, error)
	// Trace fills in this router's step of a trace. It is a [trace.Tracer].
	Trace(q *trace.Query, at *trace.Arrival, s *trace.Step, room int)
}

// A Reloader reads the configuration files again, and completes the changes of address settings that a reload has left
// pending; see package reattach.
type Reloader interface {
	// ReloadFiles returns nil if the router has no configuration files.
	ReloadFiles(fileAccess bool) *ReloadResult
	// SectionDigests identifies the sections that management has overridden, for "check --diff".
	SectionDigests() map[string]string

	// PendingAddresses returns the addresses among names that have a pending change, and the exchanges that feed them. Empty
	// names mean all addresses.
	PendingAddresses(names []string) (pending, exchanges []string, err error)
	// StopAddresses pauses addresses. The result began is false if all of them were paused already.
	StopAddresses(names []string) (left []int64, began bool, err error)
	// CountJobs returns how many jobs SwitchAddresses would drop that no sender will resend.
	CountJobs(names []string) int64
	SwitchAddresses(names []string) error
	ResumeAddresses(names []string) error
}

// A Provider is an identity provider, and what has come of fetching its keys.
type Provider struct {
	oauth.Spec
	Keys    int
	Failure error // of the last fetch; nil if there was none
}

// Entities are those of the configuration, but for addresses, and the logs.
type Entities interface {
	// Find returns an entity of a section type by "id", "name", "key" or "address". The result has the element type of the
	// method that lists such entities.
	Find(section, by, value string) (any, bool)
	// Create adds an auto-link, an exchange or a binding, which is given as its type of package config.
	Create(section string, entity any) (id uint64, err error)

	Listeners() []config.Listener
	// ListenerWhere returns the first one that matches. Match must not call the router.
	ListenerWhere(match func(*config.Listener) bool) (l config.Listener, ok bool)
	CreateListener(config.Listener) error
	DeleteListener(config.Listener) error

	Connectors() []Connector
	// ConnectorWhere is as ListenerWhere.
	ConnectorWhere(match func(*config.Connector) bool) (c Connector, ok bool)
	CreateConnector(config.Connector) error
	DeleteConnector(config.Connector) error

	SSLProfiles() []config.SSLProfile
	SSLProfile(name string) (p config.SSLProfile, ok bool)
	CreateSSLProfile(config.SSLProfile) error
	DeleteSSLProfile(name string) error

	ProxyProfiles() []config.ProxyProfile
	CreateProxyProfile(config.ProxyProfile) error
	DeleteProxyProfile(name string) error

	AuthServices() []config.AuthService
	AuthService(name string) (s config.AuthService, ok bool)
	CreateAuthService(config.AuthService) error
	DeleteAuthService(name string) error

	// Providers are the identity providers, by name.
	Providers() []Provider

	LinkRoutes() []LinkRoute
	CreateLinkRoute(config.LinkRoute) (id uint64, err error)
	DeleteLinkRoute(id uint64) error
	// CreateClientRoute makes a link route that leads to the client, or the edge router, that
	// receives from an address: that for the reply to its request.
	CreateClientRoute(replyTo string, l config.LinkRoute) (id uint64, err error)

	// ClientOf returns the number of the connection that receives from an address, that for the
	// reply to a request; 0 if there is none.
	ClientOf(replyTo string) uint64

	// Changes are what management has made, changed and removed of the configuration,
	// such as "+ listener extra" and "- address a/#".
	Changes() []string

	Logs() *logging.Logs
	// LogsChanged is told when settings of logs have changed.
	LogsChanged()
}

// Rules are the address entities of the configuration.
type Rules interface {
	// ConfigAddresses are their numbers, ascending.
	ConfigAddresses() []uint64
	ConfigAddress(id uint64) (config.Address, bool)
	// ConfigAddressNamed returns the number of the one with a name.
	ConfigAddressNamed(name string) (uint64, bool)
	CreateAddress(config.Address) (id uint64, err error)
	DeleteAddress(id uint64) error
}

// Brokers are the entities of the configuration for what is in front of brokers.
type Brokers interface {
	// AutoLinks are all, by number.
	AutoLinks() []AutoLink
	DeleteAutoLink(id uint64) error

	// Exchanges and Bindings are all, by number. Whoever creates one has checked it against
	// the others. An exchange is deleted with its bindings.
	Exchanges() []Exchange
	DeleteExchange(id uint64) error
	Bindings() []Binding
	Binding(id uint64) (b Binding, ok bool)
	BindingNamed(name string) (id uint64, ok bool)
	Bound(config.Binding) bool // there is one that does the same
	DeleteBinding(id uint64) error
}

// Policies are the policy and vhost entities.
type Policies interface {
	Policy() config.Policy
	Vhosts() []config.Vhost
	// SetVhost makes a vhost, or changes the one with its hostname.
	SetVhost(config.Vhost) error
	DeleteVhost(hostname string) error
	PolicyKeeper() *policy.Keeper
}

// A Connection is one with a peer.
type Connection struct {
	ID                  uint64
	Host                string // ip:port of who connected, configured host:port of others
	Container           string
	Role                config.Role
	In                  bool // the peer has connected
	Opened, Closing     bool
	Traced              bool // every frame is logged
	Active              bool // false for an uplink of an edge router that is not used
	Authenticated       bool
	User, SASL          string
	Tenant              string // with a slash at the end; empty for none
	TLS                 bool
	TLSProto, TLSCipher string
	PeerCertificate     *x509.Certificate // nil for none
	Properties          encoding.Map      // of the peer's open
	Started             time.Time
	LastDelivery        time.Time // zero if there was none
	Links               int
	Transactions        int   // that are open
	TransactionBytes    int64 // held for them
	MemoryBytes         int64 // charged to it
	StalledBytes        int64 // that wait for its stalled receivers
	Throttled           bool  // for lack of memory
	FramesIn, FramesOut uint64
	BytesIn, BytesOut   uint64
	Blocked             bool // the socket does not take what is to be written
	Flow                measure.Flow
}

// A Link is one with a peer.
type Link struct {
	ID, Connection uint64
	Name           string
	Type           string // endpoint, router-control, inter-router, edge-downlink
	In             bool   // the peer sends
	Key            string // of its address; empty if it has none of its own
	TrafficAddress string // its address as clients know it
	Container      string // of its connection's peer
	Peer           uint64 // number of the link to which a link route ties it; 0 for none
	Priority       int    // of the messages it carries; -1 for any
	Capacity       uint32
	Credit         uint32
	Window         uint32 // of the session, in frames: incoming-window or remote-incoming-window

	// Counted tells whether deliveries on the link are counted: those of the control
	// plane are not.
	Counted bool
	measure.Outcomes
	Deliveries, TransferredBytes uint64
	Missed                       uint64 // messages that passed the receiver because it was too slow
	Undelivered, Unsettled       int64  // deliveries
	Stuck                        int    // unsettled for 10 s
	Rate                         uint32 // settled per second, of late
	NoCredit                     time.Duration

	// Bytes at the three stages: frames not pulled, messages not sent on, messages
	// bound to the link and not written.
	IncomingBytes, MessageBytes, OutgoingBytes int64

	WaitReason   string   // a links.WaitReason
	ReceiverRole string   // a links.Role
	WaitsFor     string   // what the link waits for; empty if it does not
	WaitsForPeer []string // containers, and routers by that word and their ids, that it waits for
	// WaitsForAddress is the key of the address of what it waits with; empty if it
	// does not wait, or there is none.
	WaitsForAddress string
	StreamWaitsFor  string        // what its incomplete message waits for; empty if there is none
	Waits           time.Duration // how long it does, as far as it has been seen
	Oldest          time.Time     // when the oldest unsettled delivery was sent; zero if there is none
}

// An Address is one that a link uses.
type Address struct {
	Key                                  string
	Distribution                         string
	Priority                             int // -1: that of messages
	InProcess, Subscribers, Remotes      int // destinations: of services, of peers, other routers
	Containers                           int // that a link route leads to here
	RemoteRouters                        []string
	Senders                              int
	Ingress, Egress, Transit             uint64
	ToContainer, FromContainer           uint64
	Waiting                              int
	WaitingBytes, RetainedBytes          int64
	Gate                                 string // open, full, closed
	DroppedNoDestination, DroppedExpired uint64
	DroppedSlow, Redelivered, FullTimes  uint64
	Unmatched                            uint64
	Granted, Guests                      int // credit of other routers, and messages of theirs that wait
	GivenBack, TakenBack, ToFallback     uint64

	WaitReason string // why senders wait that have no link yet
}

// A Node is an interior router of the network.
type Node struct {
	ID           string
	Self         bool
	Instance     int64    // 0 if not known
	Neighbors    []string // nil if not known
	NextHop      string   // empty for this router and its neighbours
	ValidOrigins []string
	Link         int // of a neighbour: the number of a connection to it; -1 if it is none
	Cost         int64
	Index        int
	Changed      time.Time // of the topology, as far as this router has seen it; zero if not known
}

// A Pool holds buffers of one size.
type Pool struct {
	Size        int   // bytes of a buffer
	Made, InUse int64 // buffers that there are, and those that hold something
}

// A LinkRoute is a linkRoute entity and whether it leads to somebody.
type LinkRoute struct {
	config.LinkRoute
	ID     uint64
	Active bool
	// Via names the routers that a route leads to while it is not Active; "uplink" at an edge router.
	Via string
	// Client is the number of the connection that has asked for the route and which it leads
	// to; 0 for a route of the configuration. Container is the container-id of its peer.
	Client    uint64
	Container string
}

// A Connector is a connector entity and how it is doing.
type Connector struct {
	config.Connector
	Status, Message string
	Failure         string // why it is not connected; empty if it is, or has not failed yet
	FailoverURLs    []string
	RemoteContainer string // of its latest connection; empty before the first
	CRLFailure      string // why it cannot exchange the mesh's CRL although it is connected

	ReachedSelf, NoSuchHost bool // see listen.Status
}
