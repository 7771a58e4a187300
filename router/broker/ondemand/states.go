package ondemand

// A state is a stage in the life of a target.
type state uint8

const (
	never     state = iota // marks a forbidden transition, and a target that was discarded after one
	unused                 // the target has no messages, and is forgotten
	finding                // messages are parked until it is known whether there is a link route with a destination
	plain                  // the address has no link route
	queued                 // messages are parked until the connection may have another link
	attaching              // messages are parked until the next hop has answered
	open                   // messages go to the link
	draining               // new messages are parked, and the link ends when the earlier ones have their outcomes
	shared                 // the target needs no link; messages are parked while their address has no destination
)

// An event causes a target to change its state.
type event uint8

const (
	needed     event = iota // there are messages
	routeFound              // a link route matches, and has a destination
	noRoute                 // no link route matches
	queueFound              // the address is a waypoint, or has an out auto-link
	admitted                // the target may open a link within MaxLinks
	answered                // the next hop has accepted the link
	retired                 // the link is to drain: another address needs a link, the client has gone, or postings are recalled
	postponed               // the broker is unavailable, and the messages wait for another attempt
	ended                   // the link was refused or has ended, or the target is no longer needed
	events
)

// transitions gives the next state for each state and event. A missing entry is never, which forbids the event.
var transitions = [...][events]state{
	unused:    {needed: finding, queueFound: shared},
	finding:   {routeFound: queued, noRoute: plain, postponed: finding, ended: unused},
	plain:     {routeFound: queued, noRoute: plain, ended: unused},
	queued:    {admitted: attaching},
	attaching: {answered: open, postponed: finding, ended: unused},
	open:      {retired: draining, ended: unused},
	draining:  {ended: unused},
	shared:    {ended: unused},
}

// linked reports whether a target counts towards MaxLinks.
func (s state) linked() bool { return s == attaching || s == open || s == draining }
