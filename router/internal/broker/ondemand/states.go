package ondemand

// A state is how far a target has come.
type state uint8

const (
	never     state = iota // marks what cannot happen, and a target that was discarded because it did
	unused                 // it has no messages, and is forgotten
	finding                // messages are parked until it is known whether there is a route that leads to somebody
	plain                  // there is none
	queued                 // messages are parked until the connection may have another link
	attaching              // messages are parked until the next hop has answered
	open                   // messages go to the link
	draining               // new messages are parked, and the link ends when the earlier ones have their outcomes
	shared                 // it needs no link, and messages are parked while their address has no destination
)

// An event is what happens to a target.
type event uint8

const (
	needed     event = iota // there are messages
	routeFound              // and it leads to somebody
	noRoute
	queueFound // the address is a waypoint, or has an out auto-link
	admitted   // among the links of the connection
	answered   // by the next hop
	retired    // its link is wanted for another address, or the client has gone
	postponed  // its broker is away, and the messages wait for another attempt
	ended      // it was refused, its link has ended, or it has not been used for long
	events
)

// transitions says what follows.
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
