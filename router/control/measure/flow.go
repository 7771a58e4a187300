package measure

import "time"

// Flow is the flow-control state of one connection.
type Flow struct {
	ID         uint64
	Peer, Role string

	RTT           time.Duration // without queueing; 0 if unknown
	ReceiveWindow int64         // bytes
	Bottleneck    string        // a transport.Bottleneck as text
	// RateIn and RateOut are bytes per second. They are not measured for clients.
	RateIn, RateOut float64
}
