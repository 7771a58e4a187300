package wire

import (
	"slices"

	"sluice/amqp/frames"
)

// IsSluice reports whether an open frame comes from a sluice router, as opposed to Qpid Dispatch. Such a router knows every
// extension of the previous release. The other capabilities are still offered, because a router of 0.8 looks for each of them.
func IsSluice(open *frames.Open) bool { return slices.Contains(open.OfferedCapabilities, CapSure) }
