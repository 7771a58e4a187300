package problems

import (
	"time"

	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/live/internal/failures"
	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/router/control/mesh/omitted"
	"sluice/router/control/tlsprofile"
	"sluice/router/forward/quota"
	"sluice/router/peer/drift"
	"sluice/router/spool"
)

// A Snapshot holds the facts about a router that the rules read. It leaves out links and addresses that are idle and
// healthy. Rules do not change its facts, although overdueClients sorts a list in place.
type Snapshot struct {
	Now        time.Time
	ID         string // of the router
	Mode       config.Mode
	StuckAfter time.Duration // the age at which a delivery is stuck; 0 for never
	Directory  Directory

	// The router itself.
	Crash          *measure.Crash // nil if there was none, or its report has been deleted
	FailedReload   *FailedReload
	Memory         Memory
	Spool          spool.Status
	JobOwners      []JobOwner
	Refusals       []refusals.Row // the most frequent first
	Certificates   []measure.Certificate
	Expiries       []tlsprofile.Expiry
	Listeners      []ListenerFailure
	OverdueClients []enroll.Site // only at the CA's site
	UnsavedCRL     bool
	Unconfined     *config.Problem // nil unless a tenant can leave its address space
	IgnoredVhosts  *config.Problem // nil unless there are vhosts, and enableVhostPolicy is not set

	// Other routers, and brokers.
	Revoked       bool // the mesh's CA has revoked this site
	NoUplink      bool // this is an edge router without a usable uplink
	Lost          []LostRouter
	Sites         []Site // the other sites of the mesh
	Connectors    []management.Connector
	Stopped       map[string]time.Time     // by connector, when its peer shut down cleanly, within MaintenanceTime
	Interruptions map[string]Interruptions // by peer
	AutoLinks     []management.AutoLink
	BrokerLimits  []BrokerLimit
	Document      enroll.DocumentStatus
	Lagging       []enroll.LaggingSite
	Drift         map[drift.Difference][]string // for each difference, the neighbours that differ in that way
	WithoutTopics []string                      // neighbours that do not publish to the subscriptions here
	RefusedTopics []RefusedTopic
	// RefusedTargets has the other addresses to which the interior router's policy does not let this edge router send, by name.
	RefusedTargets map[string]RefusedTarget

	// Limits on addresses.
	Omitted        []omitted.Group
	Shortages      []quota.Shortage
	UplinkShortage UplinkShortage

	// Links and addresses.
	HasTopics       bool // the configuration has topic sections
	Links           []Link
	Suspects        []Suspect // sorted by link
	Blocked         []BlockedAddress
	Absences        []Absence
	Waiting         int // messages at addresses that are full or have no receiver
	Failing         []failures.Report
	StuckGroups     []StuckGroup
	FullQuotas      []FullQuota
	FetchedBacklogs []FetchedBacklog
	SlowSubscribers []SlowSubscriber
	HeldQueues      []HeldQueue
	DominantSenders []DominantSender
	FilterBacklogs  []FilterBacklog
	Losses          []Loss
	DeadLetters     []DeadLetters
	FailedWorkers   map[string]failures.Party // by address, the last receiver at this router that has failed a message lately
	UnmatchedTopics []UnmatchedTopic
	PendingChanges  []PendingChange
}

func (s *Snapshot) meshed() bool { return s.Mode == config.Interior || s.Mode == config.EdgeMode }

// A Directory answers questions about arbitrary address names, which a snapshot cannot list in advance.
type Directory interface {
	// Section reports whether name is a topic, and whether an address section covers it.
	Section(name string) (topic, configured bool)
	// Queue returns the prefix or pattern of a work queue's or waypoint's section that covers an address of p, or "".
	Queue(p address.Pattern) string
	HasReceivers(name string) bool
	LinkRouted(name string) bool
	// Similar returns the address or pattern of a receiver that name would match but for one typo, or "". It is costly.
	Similar(name string) string
	// Namesakes returns the named subscriptions with this share name, in any order. The first call is costly.
	Namesakes(share string) []Namesake
}

// A Peer is the other end of a connection. A snapshot has at most one Peer for each connection.
type Peer struct {
	ID        uint64 // of the connection
	Container string
	Name      string // Container, preceded by "router" or "edge router" if the peer is a router
	Host      string // with the port
	User      string // empty if it is anonymous

	Router, Broker bool
	ReportsClients bool // it is an edge router that reports its own waiting senders

	// These are set when paused links have filled a session's window and the overflow. Overflow is the number of bytes that
	// the connection buffers beyond its sessions' windows, and OverflowAtQuota says that the memory quota allows no more.
	Overflow        int64
	OverflowAtQuota bool
}

// The values of the management attribute waitsFor that the rules distinguish.
const (
	ForCredit  = "credit"
	ForOutcome = "outcome"
	ForWindow  = "window"
	ForSocket  = "socket"
	ForRequest = "request" // only in Stuck: a worker has given no credit since its job timed out, and no job waits for it
)

// A Link describes a link that waits, or a routed link that is in use.
type Link struct {
	ID       uint64
	Peer     *Peer
	In       bool   // the peer sends
	Key      string // of its address, or of its oldest message
	Routed   bool
	RoutedTo *Peer // nil if that is not known

	WaitsFor string
	Since    time.Time
	// UnsettledLimit is the link's limit on unsettled deliveries, if the link is at that limit and outcomes have stopped
	// coming. Otherwise it is 0.
	UnsettledLimit int64
	Stream         *Stream // nil unless a message is incomplete
	Stuck          *Stuck  // nil unless its receiver is stuck or skipped
}

// Stuck describes an outgoing link whose receiver has kept messages waiting for StuckAfter, or is skipped.
type Stuck struct {
	WaitsFor  string
	Since     time.Time
	Unsettled int
	Settles   bool   // the receiver has recently settled other messages
	Skipped   bool   // it has exceeded the slow-receiver timeout of its address
	Missed    uint64 // messages that it has missed by being skipped
	Topic     string // of its backlog, if known
	TimedOut  bool   // the last delivery that has failed at the receiver has timed out
	MessageID string // the message-id of that delivery, as printable text, if known
	MayWork   bool   // it may still be busy: it has a job of a work queue without unsettledTimeoutSeconds
	Abort     *Abort // nil unless it has made no progress since an aborted delivery
}

// An Abort describes an aborted delivery.
type Abort struct {
	Size       int64 // the bytes of the message that had arrived at this router; 0 if that is not known
	WholeBytes int64 // the setting of its address
}

// A Stream describes the incomplete (streamed) message of an incoming link.
type Stream struct {
	StreamWait
	StalledSince time.Time // zero if it has made progress lately
	Whole        bool      // wholeBytes keeps it from its receivers until it is complete
}

// A StreamWait describes why a streamed message is waiting.
type StreamWait struct {
	Cause string // a value of the management attribute streamWaitsFor
	Key   string // of the address
	Peer  *Peer  // the peer that the message waits for; nil if there is no single such peer
}

// A BlockedAddress is full, or has senders and no receiver.
type BlockedAddress struct {
	Key              string
	Full             bool
	FullTimes        uint64
	Senders, Waiting int
	DeadLetters      int     // dead letters among the waiting messages
	Peers            []*Peer // the peer of each incoming link
	Unread           bool    // dead letters wait, and it has no receiver
	Accepts          bool    // it accepts jobs without waiting for a worker
	DurableJobs      bool    // senders wait because their jobs are durable, although the queue accepts others on arrival
	DeliveredHere    bool    // a client of this router has received messages from it
}

// A RefusedTarget is an interior router's refusal of the link on which this edge router would send to an address.
type RefusedTarget struct {
	Reason string
	Since  time.Time
}

// A FullQuota is an address whose messages wait because too many are kept for redelivery.
type FullQuota struct {
	Key   string
	Peer  *Peer // the receiver with the most unsettled bytes; nil for another interior router
	Bytes int64
}

// A StuckGroup is a message group whose current job takes unusually long. It extends forward.StuckGroup.
type StuckGroup struct {
	Key, ID           string
	Age               time.Duration
	Failures, Waiting int

	// The job is at one of these, or has come back from there. Both are unset if that connection has ended.
	Worker *Peer // a client, or the router at the other end of an edge connection
	Router string
	Held   bool // the job has not come back
}

// A SlowSubscriber takes messages, but has been behind for StuckAfter.
type SlowSubscriber struct {
	Key    string
	Peer   *Peer
	Topic  string // of its backlog, if known
	Shared bool   // it competes with other workers
	Queue  bool   // it is a worker of a queue, rather than of a shared subscription
	Since  time.Time
	Rate   float64 // messages a second
	Behind int     // messages
}

// A HeldQueue is a queue whose senders at this router have been held back for StuckAfter, because workers at other routers finish its
// jobs slowly.
type HeldQueue struct {
	Key      string
	Sender   *Peer // the one with the most jobs
	Since    time.Time
	Rate     float64 // jobs a second that are finished
	InFlight int
}

// A DominantSender is a user, or an anonymous client, that sends faster than the receivers take its messages, and has most of
// the messages that this router's clients have in flight to the address.
type DominantSender struct {
	ID    string // stays the same for as long as this lasts
	Key   string // of the address; empty if an anonymous link does not show it
	Peer  *Peer  // the connection with the most messages
	Since time.Time
	Rate  float64 // messages a second that are finished
	Limit int     // the user's maxMessagesPerSecond; 0 for none
	Alone bool    // this router knows of no other sender, although there may be some

	WorkQueue bool // the address is one

	InFlight, Total int64 // messages of this sender, and of all clients of this router
}

// A FilterBacklog is an address whose filters do not keep up.
type FilterBacklog struct {
	Key    string
	Owner  *Peer // the connection with the costliest filters
	Remote bool  // Owner is a router, and the filters belong to receivers behind it
	Others int   // the number of other connections with filters on the address
	// Skipped says that messages bypass the filters, so that a receiver misses them. Summary says that the filters are the
	// filter summary of another router, which then gets all of these messages instead.
	Skipped, Summary bool
}

// A Loss describes the messages that a subscription or work queue has lost lately. It extends forward.Loss.
type Loss struct {
	Key                           string
	Count, Unevaluated, Receivers uint64
	Cause                         string
	Jobs                          bool
	AllMoved                      bool // all of these jobs have become dead letters

	Named    bool // it is a named subscription
	Declared bool
	Ended    bool // the named subscription does not exist now

	InIsolation bool // the last message was published before the router knew the named subscription
}

// DeadLetters describes the recent dead letters of a work queue. The router of a job's sender moves the job, but only the router of
// the worker knows who has rejected it.
type DeadLetters struct {
	Queue, To string // the names of the queue and of its dead-letter address
	Key       string // of the queue

	Count uint64 // the jobs that this router has moved
	Cause string // of the last one, in words that complete "the last one ..."

	Worker *failures.Party // the last worker at this router that has rejected a job; nil for none
}

// An Absence is a durable or declared subscription that has no worker, and for which jobs wait at this router.
type Absence struct {
	Key         string
	Declared    bool
	For, EndsIn time.Duration // EndsIn is 0 if it is declared, or the router is offline
	Waiting     int
	Holds       bool // publishers wait for these jobs, or for room
}

// A Namesake is one of the subscriptions that have the same name.
type Namesake struct {
	subscription.Spec
	HasWorkers bool
}

// A FetchedBacklog is an exchange, a topic or a multicast address at which a broker's messages wait for a receiver.
type FetchedBacklog struct {
	Key     string
	Waiting int
	Targets []string // some of the addresses to which the exchange would pass the messages
	Unbound bool     // a message matches no binding of the exchange
}

// An UnmatchedTopic has publishers and no subscriber.
type UnmatchedTopic struct {
	Key       string
	Publisher *Peer // nil if it has gone
}

// A PendingChange is an address that was in use before its section changed, and keeps old settings.
type PendingChange struct{ Name, Key, Differences string }

// A RefusedTopic is a topic or subscription whose link the interior router refuses to this edge router.
type RefusedTopic struct {
	Key, Reason string
	Out         bool // the edge router sends
}

// Memory describes a shortage.
type Memory struct {
	Throttled int      // the number of throttled connections
	Peers     []string // the peers that use the most memory
	Heaviest  string   // describes the first of them
}

// A JobOwner is a user whose new senders are held back because the user's earlier senders have left too many unfinished
// jobs.
type JobOwner struct {
	Tenant, User string
	Bytes        int64
}

// A FailedReload describes a failed reload of the configuration. It is reported until a reload succeeds.
type FailedReload struct {
	Since time.Time
	Why   string
}

// A ListenerFailure describes a fault in the certificate that a site presents to the mesh's clients.
type ListenerFailure struct {
	Profile, Text, Advice string
	Unusable              bool
}

// A LostRouter has vanished without a clean shutdown.
type LostRouter struct {
	ID    string
	Edge  bool
	Since time.Time
}

// A Site has joined the mesh of "sluice mesh".
type Site struct {
	ID        string
	Reachable bool
	Seen      bool      // it has been reachable
	Since     time.Time // when it was last reachable, or became known
}

// Interruptions records when the connections to one router or broker broke or stalled, within FlapWindow.
type Interruptions struct {
	Router bool
	Times  []time.Time // oldest first; snapshots share the elements, which never change
	Why    string      // the reason for the last interruption
}

// A BrokerLimit describes a limit of a broker that has kept links from being attached.
type BrokerLimit struct {
	Broker     string
	Connection uint64
	Links      int
	Reason     string
	Since      time.Time
}

// An UplinkShortage counts the links of an edge router for which its interior router has no room.
type UplinkShortage struct {
	Links   int
	Reason  string
	Culprit quota.Culprit
}
