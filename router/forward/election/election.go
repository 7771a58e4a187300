package election

import (
	"time"

	"sluice/links"
)

const (
	// Settling is how long a new candidate waits, in addition to two round trips, if the other routers cannot tell it when it may lead.
	// Meanwhile they learn of it, and the messages that were on their way to its previous receiver go back.
	Settling = 250 * time.Millisecond
	// isolation is how long an edge router waits for a role before it considers itself cut off.
	isolation = 5 * time.Second
	// RestartGrace is how long routers that are cut off by another router's shutdown wait for it to return. Connectors
	// pause for up to 5 s.
	RestartGrace = 15 * time.Second
)

// A View is the state of an election as one router with receivers sees it.
type View struct {
	Leads     bool // this router has been leading so far
	Settled   bool // it has been a candidate for long enough (Settling)
	Elsewhere bool // it knows of an active receiver at another router

	// At an interior router.
	Outranked bool // there may be an older candidate
	Displaced bool // an older candidate leads too
	Uncertain bool // an older candidate is only presumed (Unreachable)

	// At an edge router.
	Edge    bool
	Role    links.Role
	RoleFor time.Duration // how long Role has been unchanged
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
		return v.Role == links.RoleActive || (v.Role == links.RoleNone && v.RoleFor >= isolation)
	}
	return !v.Elsewhere && !v.Outranked
}

// IsStable reports whether the result of Leads stays the same however much time passes.
func IsStable(v View) bool {
	return v.Settled && !v.Uncertain && (!v.Edge || v.Role != links.RoleNone)
}
