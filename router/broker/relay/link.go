package relay

import (
	"sluice/links"
	"sluice/router/broker/tether"
)

// A Link is either end of a routed link: a Receiver or a Sender.
type Link interface {
	links.RequestedLink
	tether.Delegate
	namesake
	// Info describes the link and its route.
	Info() Info
}
