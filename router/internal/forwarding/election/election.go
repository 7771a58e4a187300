package election

import (
	"time"

	"sluice/links"
)

const (
	// Settling is how long a new candidate waits, beyond two round trips. Meanwhile others hear of it, and the messages
	// that were on their way to its previous receiver go back.
	Settling = 250 * time.Millisecond
	// isolation is how long an edge router waits for a role before it takes itself for cut off.
	isolation = 5 * time.Second
	// RestartGrace is how long those who are cut off by a router's shutdown wait for it to return. Connectors pause for up to 5 s.
	RestartGrace = 15 * time.Second
)

// A View is what a router with receivers knows.
type View struct {
	Leads     bool // so far
	Settled   bool // see Settling
	Elsewhere bool // it knows of an active receiver at another router

	// At an interior router.
	Outranked bool // there may be an older candidate
	Displaced bool // and leads

	// At an edge router.
	Edge    bool
	Role    links.Role
	RoleFor time.Duration // for how long it has been that
	// UplinkStops says that the last role came from a router that was shutting down, and knew of other receivers.
	UplinkStops bool
}

// Leads reports whether one of the router's receivers is to be active.
func Leads(v View) bool {
	switch {
	case v.UplinkStops && v.Role == links.RoleNone && v.RoleFor < RestartGrace:
		return false
	case v.Leads:
		return !v.Displaced && v.Role != links.RoleStandby
	case !v.Settled:
		return false
	case v.Edge:
		return v.Role == links.RoleActive || v.Role == links.RoleNone && v.RoleFor >= isolation
	}
	return !v.Elsewhere && !v.Outranked
}
