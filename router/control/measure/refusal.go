package measure

import "time"

// The values of Refusal.Kind.
const (
	ConnectionRefusal = "connection"
	LoginRefusal      = "login"
	LinkRefusal       = "link"
	MessageRefusal    = "message"
	SiteRefusal       = "site" // the connection or enrolment of another router
)

// IdleRule is the Refusal.Rule of a client that was closed as idle while it held messages.
const IdleRule = "idleTimeoutSeconds"

// A Refusal counts how often one rule has refused the same thing to one peer.
type Refusal struct {
	Kind    string
	User    string // empty if it is not known
	Host    string
	Vhost   string // of a tenant
	Address string // of a link or message
	Rule    string // a setting, a group of the policy or an error condition
	// AtLogin says that the peer was not admitted because of its identity. Such refusals are reported as problems of the
	// kind RefusedLogin.
	AtLogin bool
	// Others says that this is a summary of refusals that are no longer listed individually. Its Address is empty, and so
	// are its Host and User unless it is the summary for one host, or for one user at a host.
	Others bool

	Container, Reason string // the last time
	Receiver          bool   // the last time, the policy did not let the peer receive from Address
	Count             uint64
	Since, Last       time.Time
}
