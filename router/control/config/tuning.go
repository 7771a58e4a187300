package config

import (
	"slices"
	"strings"
)

// The defaults of the byte limits that grow with the bandwidth-delay product.
const (
	defaultSessionBytes = 4 << 20
	defaultLinkBytes    = 1 << 20
)

// FixedLimits says which of the self-tuning limits keep their value.
type FixedLimits struct{ SessionBytes, LinkBytes, LinkCapacity bool }

// String returns the names of their attributes, separated by spaces.
func (f FixedLimits) String() string {
	return strings.Join(slices.DeleteFunc([]string{"sessionBytes", "linkBytes", "linkCapacity"}, func(name string) bool { return !f.has(name) }), " ")
}

// FixedWindows returns the self-tuning limits that must not grow, because they were set explicitly or differ from their
// defaults.
func (l *Limits) FixedWindows() FixedLimits {
	return FixedLimits{
		SessionBytes: l.Fixed.SessionBytes || l.SessionBytes != defaultSessionBytes,
		LinkBytes:    l.Fixed.LinkBytes || l.LinkBytes != defaultLinkBytes,
		LinkCapacity: l.Fixed.LinkCapacity || l.LinkCapacity != DefaultLinkCapacity,
	}
}

// A selfTuning entity has limits that may grow.
type selfTuning interface{ FixedWindows() FixedLimits }

var (
	_ selfTuning = (*Listener)(nil)
	_ selfTuning = (*Connector)(nil)
)

// isFixed reports whether an entity has a self-tuning limit of this name that must not grow, names the distribution
// balanced, has wholeBytes: 0 or connectionPerClient: no, names the default frame size for clients, or is a port for monitoring
// with authenticatePeer: no. Such an attribute differs from its default although its field has the same value.
func isFixed(entity any, attribute string) bool {
	if a, ok := entity.(*Address); ok {
		return (attribute == "distribution" && a.Distribution == Balanced && !a.DistributionOmitted) || (attribute == "wholeBytes" && a.StreamAll)
	}
	if l, ok := entity.(*Listener); ok && attribute == "maxFrameSize" {
		return l.Role == RoleNormal && l.MaxFrameSize == DefaultFrameSize && !l.MaxFrameSizeOmitted
	}
	if l, ok := entity.(*Listener); ok && attribute == "authenticatePeer" {
		return !l.TakesAMQP() && l.DeclaredOpen
	}
	if c, ok := entity.(*Connector); ok && attribute == "connectionPerClient" {
		return c.SharedTokens
	}
	l, ok := entity.(selfTuning)
	return ok && l.FixedWindows().has(attribute)
}

func (f FixedLimits) has(attribute string) bool {
	return (attribute == "sessionBytes" && f.SessionBytes) || (attribute == "linkBytes" && f.LinkBytes) || (attribute == "linkCapacity" && f.LinkCapacity)
}
