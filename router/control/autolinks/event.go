package autolinks

import "sluice/router/broker/containers"

// A Pair is an auto-link, by the number of its entity, at a container, by that of the
// connection. It has one link.
type Pair struct{ AutoLink, Connection uint64 }

// An Event is news for an Engine.
type Event interface{ event() }

type (
	// Added tells of an auto-link, and Removed that it is not wanted any more.
	Added struct {
		AutoLink uint64
		For      containers.Selector
	}
	Removed struct{ AutoLink uint64 }
	// Up and Down tell that a container has connected, and that its connection has ended.
	Up   struct{ Container *containers.Container }
	Down struct{ Connection uint64 }
	// Answered tells that the container has attached its end of a link, and whether that
	// leads to nothing. Ended tells that it has refused or detached it, or that the link has
	// ended as the engine wanted.
	Answered struct {
		Pair   Pair
		Unused bool
	}
	Ended struct {
		Pair Pair
		Why  string
	}
	// Busy answers Leave: messages without an outcome need the link.
	Busy struct{ Pair Pair }
	// detached tells that the router has ended a link to change its address. That is no failure.
	detached struct{ pair Pair }
	// probed tells that a probe has ended, which was attached in place of the link.
	probed struct {
		pair Pair
		kind nodeKind
	}
)

func (Added) event()    {}
func (Removed) event()  {}
func (Up) event()       {}
func (Down) event()     {}
func (Answered) event() {}
func (Ended) event()    {}
func (Busy) event()     {}
func (detached) event() {}
func (probed) event()   {}

// An Action is what an Engine wants done. Each is about one link.
type Action interface{ pair() Pair }

type (
	// Attach attaches a link.
	Attach struct{ Pair Pair }
	// Leave has no new message take the link, and ends it when no message needs it. With
	// AtOnce it ends in any case.
	Leave struct {
		Pair   Pair
		AtOnce bool
	}
)

func (a Attach) pair() Pair { return a.Pair }
func (a Leave) pair() Pair  { return a.Pair }
