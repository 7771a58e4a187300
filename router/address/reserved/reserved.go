package reserved

import "sluice/router/address"

// The services of edge connections, as Qpid Dispatch names them.
const (
	Tracking  = "_$qd.edge_addr_tracking"
	Lookup    = "_$qd.addr_lookup"
	Heartbeat = "_$qd.edge_heartbeat"
)

// Service reports whether text is the name of a service that each router provides itself.
func Service(text string) bool {
	switch text {
	case address.Management, address.ManagementDenied, address.CBS, Lookup, Tracking, Heartbeat:
		return true
	}
	return false
}

// Name reports whether a is a service, in any phase, or lies inside a router: below _local, _topo or _edge.
func Name(a address.Address) bool { return a.Class != address.Mobile || Service(a.Text) }

// Routable reports whether a link to a may lead to a broker. Of the reserved names only $cbs may:
// a listener that serves it has answered the link before any route is tried.
func Routable(a address.Address) bool {
	return !Name(a) || (a.Class == address.Mobile && a.Text == address.CBS)
}
