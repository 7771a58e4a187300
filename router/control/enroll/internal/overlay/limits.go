package overlay

import "time"

// Sizes, in bytes.
const (
	// MaxSize limits an item, a request, and the reply of a single site.
	MaxSize = 8 << 20
	// MaxReplyToAll limits each reply to a request for all sites, whose origin holds them all.
	MaxReplyToAll = 32 << 10

	maxHeader      = 64 << 10 // of a frame
	maxEdgeRequest = 64 << 10
	maxInline      = 2 << 10 // a larger request is offered before it is flooded
	maxErrorText   = 2 << 10
)

const (
	heartbeat   = 10 * time.Second // well within the idle timeouts of proxies
	idleTimeout = 3 * heartbeat    // also for reading or writing one frame

	announceInterval = 20 * time.Millisecond // between announcements to one neighbour, which combines bursts of changes
	fetchTurn        = 2 * time.Second       // after which an item is fetched from a second neighbour as well
	minRetry         = time.Second           // before an item that was refused is fetched again
	maxRetry         = 5 * time.Minute

	defaultTimeout = 10 * time.Second // of a request
	// MaxTimeout limits the time of a request.
	MaxTimeout = time.Minute
)

const (
	maxInbound     = 4    // connections from one site, each of which can hold MaxSize
	maxHops        = 255  // of a request
	maxServing     = 64   // requests in progress from one interior neighbour
	maxServingEdge = 4    // requests in progress from one edge site
	maxFromEdges   = 16   // requests in progress from all edge sites together
	maxFloods      = 4096 // flooded requests that a site remembers, to recognize duplicates
	maxReplies     = 8192 // to one flooded request: twice the sites that a mesh can have
)

// Edge sites are rate limited. Each frame, and each byte that a site sends or fetches, costs an amount of time. Once it has
// used up edgeBurst, its frames are read at that pace: 50 frames or 1 MiB a second.
const (
	frameCost = 20 * time.Millisecond
	byteCost  = time.Second / (1 << 20)
	edgeBurst = 20 * time.Second
)
