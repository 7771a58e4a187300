package wire

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

// Protocol is the value of PropProtocol. Raise it in a release that changes what routers send to each other. Of two routers
// with different numbers, the one with the higher number decides whether they can work together.
const Protocol uint32 = 2 // 0.10

// These are the capabilities that a router offers in its open frame.
var (
	// TrunkCapabilities are offered between interior routers.
	TrunkCapabilities = []amqp.Symbol{CapSure, CapCredit, CapFilters, CapTurns, CapTethers, CapGone, CapHandover}
	// EdgeCapabilities are offered by an edge router.
	EdgeCapabilities = []amqp.Symbol{CapSure, CapCredit, CapFilters, CapTopics, CapTurns, CapTethers, CapGone}
	// HubCapabilities are offered to an edge router. They include TrunkCapabilities.
	HubCapabilities = slices.Concat(EdgeCapabilities, []amqp.Symbol{CapJobs, CapHandover})
)

// IsSluice reports whether an open frame comes from a sluice router, as opposed to Qpid Dispatch. Such a router knows every
// extension of the previous release.
func IsSluice(open *frames.Open) bool { return slices.Contains(open.OfferedCapabilities, CapSure) }

// The oldest release that this one works with, and its Protocol. Releases before 0.9 send no protocol number.
const (
	oldestRelease         = "0.9"
	oldestProtocol uint32 = 1
)

// protocolOf returns the Protocol of a peer, or 0 if it sends none.
func protocolOf(open *frames.Open) uint32 {
	value, _ := encoding.Lookup(open.Properties, string(PropProtocol))
	protocol, err := value.Uint()
	if err != nil {
		return 0
	}
	return protocol
}

// TakesOverflow reports whether an interior router makes the jobs of the subscriptions that its edge router has no room to learn.
func TakesOverflow(open *frames.Open) bool { return protocolOf(open) >= 2 }

// Searches reports whether a router takes part in "sluice find".
func Searches(open *frames.Open) bool { return protocolOf(open) >= 2 }

// CheckRelease returns the error with which to refuse a sluice router that is older than the previous release, and nil for any
// other peer. Both operators read the error, so it names both routers; self is the ID of this one.
func CheckRelease(open *frames.Open, self string) *amqp.Error {
	if !IsSluice(open) || protocolOf(open) >= oldestProtocol {
		return nil
	}
	return amqp.Errorf(amqp.CondPreconditionFailed, "router %.64q is older than sluice %s, and cannot work with router %.64q; upgrade it to %s first",
		open.ContainerID, oldestRelease, self, oldestRelease)
}
