package measure

import (
	"time"

	"sluice/router/peer/admission"
	"sluice/router/peer/edges"
)

// A StoppedRouter has shut down cleanly, and has not returned.
type StoppedRouter struct {
	ID    string
	Edge  bool
	Since time.Time
}

// Mesh is what a router measures of the others, at one moment.
type Mesh struct {
	Joined    bool
	Radius    int
	Addresses int // that other routers have
	// Messages of sluice routers to each other, about credit for addresses.
	CreditSent, CreditReceived, CreditPassed uint64

	Routers   []MeshRouter
	Neighbors []Neighbor
}

// MeshRouter is a router that there is a path to.
type MeshRouter struct {
	ID, NextHop string
	Cost        int64
	Hops        int
}

// Neighbor is a router at the other end of a connection.
type Neighbor struct {
	ID                   string
	Cost                 int
	Connections          int
	Heard                time.Duration // since its last HELLO
	Sent, Received, Lost uint64        // routing messages
	Streams              int           // links that carry a message that is not complete
	Queued               int64         // bytes of those not written
	admission.Carried                  // also on connections that have ended
}

// Edge is what a router measures of its connections of role edge, at one moment.
type Edge struct {
	// Of an edge router.
	Uplink           bool // it is one
	Active           bool // it has an uplink that can be used
	Interior         string
	For              time.Duration // since the uplink was activated
	In, Out, Tracked int           // proxies: receivers, senders, and senders with a destination
	// Of an interior router.
	Edges   int            // edge routers that use their connection
	Reports []edges.Report // of these; only in a snapshot with details
	// Idle are connections that are there to take over.
	Idle int
}
