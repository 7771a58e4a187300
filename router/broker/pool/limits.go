package pool

import "time"

const (
	// maxConnections bounds the connections that one pool dials. Further links are refused.
	maxConnections = 10_000
	// The headroom of a connection is 1/headroomShare of its sessions. It is kept for clients that already use the
	// connection, because their temporary queues and tokens belong to that connection.
	headroomShare = 4
	// redialDelay is how long a pool does not dial an overflow connection after a failure. A connection that ends sooner
	// than this after its open has failed too: that is how AMQP refuses one (§2.4.1).
	redialDelay = time.Second
	// failureMemory is how long Set.Refusals reports a refusal. For the same time after a failed dial, the pool uses up the
	// headroom of its connections before it dials again.
	failureMemory = 5 * time.Minute
	// idleTimeout is the interval at which unused connections are closed.
	idleTimeout = 30 * time.Second
	// drainTimeout is how long the links of a departed client may take to deliver what it sent.
	// They are checked every drainPoll.
	drainTimeout = 30 * time.Second
	drainPoll    = 10 * time.Millisecond
)
