package wire

import (
	"regexp"
	"slices"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

// Protocol is the value of PropProtocol. Raise it in a release that changes what routers send to each other. Of two routers
// with different numbers, the one with the higher number decides whether they can work together.
const Protocol uint32 = 2 // 0.10

// These are the capabilities that a router has offered since 0.8, which looks for each of them.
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

// Is08 reports whether an open frame that CheckRelease accepts comes from a sluice router of 0.8.
func Is08(open *frames.Open) bool {
	_, hasProtocol := encoding.Lookup(open.Properties, string(PropProtocol))
	return IsSluice(open) && !hasProtocol
}

// CheckRelease returns the error with which to refuse a sluice router that is older than 0.8, and nil for any other peer.
// Both operators read the error, so it names both routers; self is the ID of this one.
func CheckRelease(open *frames.Open, self string) *amqp.Error {
	if !IsSluice(open) || !predates08(open) {
		return nil
	}
	return amqp.Errorf(amqp.CondPreconditionFailed,
		"router %.64q is older than sluice 0.8, and cannot work with router %.64q; upgrade it to 0.8 first", open.ContainerID, self)
}

// oldEdgeVersion matches exactly the versions that the releases 0.5 to 0.7 report, with or without +TIME.COMMIT.
var oldEdgeVersion = regexp.MustCompile(`^0\.[5-7]\.0($|\+\d{14}\.)`)

// predates08 reports whether the open frame of a sluice router shows that it is older than 0.8.
//
// Capabilities decide wherever they can, because an embedded router reports the version of its program, or none. Only the edge
// routers of 0.5 to 0.8 offer the same capabilities, so these are told apart by their version.
func predates08(open *frames.Open) bool {
	if _, ok := encoding.Lookup(open.Properties, string(PropProtocol)); ok {
		return false
	}
	if _, isEdge := encoding.Lookup(open.Properties, string(PropInstance)); !isEdge {
		return lacksAny(open, TrunkCapabilities)
	}
	value, _ := encoding.Lookup(open.Properties, "version")
	version, _ := value.String()
	return lacksAny(open, EdgeCapabilities) || oldEdgeVersion.Match(version)
}

func lacksAny(open *frames.Open, capabilities []amqp.Symbol) bool {
	return slices.ContainsFunc(capabilities, func(c amqp.Symbol) bool { return !slices.Contains(open.OfferedCapabilities, c) })
}
