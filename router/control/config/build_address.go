package config

import (
	"fmt"
)

func (b *builder) addAddress(e *entity) {
	a := decode(e, Address{Pos: e.pos, Priority: -1})
	if a.Waypoint && e.get("ingressPhase") == nil && e.get("egressPhase") == nil {
		a.EgressPhase = 1
	}
	if a.Fallback && (a.Waypoint || a.IngressPhase != 0 || a.EgressPhase != 0) {
		b.mistake(e.posOf("enableFallback"), "enableFallback cannot be used together with waypoint, ingressPhase or egressPhase")
	}
	if a.Distribution == Topic && (a.Fallback || a.Waypoint || a.IngressPhase != 0 || a.EgressPhase != 0) {
		b.mistake(e.posOf("distribution"), "distribution: topic cannot be used together with enableFallback, waypoint, ingressPhase or egressPhase; use multicast instead")
	}
	if a.WithoutReceiver == "release" && a.IngressPhase != a.EgressPhase {
		b.mistake(e.posOf("withoutReceiver"),
			"withoutReceiver: release cannot be used with a waypoint, whose broker keeps messages for absent receivers; remove one of them")
	}
	b.checkMarks(e, "waitingLowBytes", "waitingHighBytes")
	b.checkMarks(e, "waitingLowCount", "waitingHighCount")

	match, ok := b.matchOf(e, "address")
	if !ok {
		return
	}
	a.Match = match
	if i, taken := b.addressAt[match]; taken {
		if other := &b.config.Addresses[i]; differences(e.schema, other, &a) == nil {
			b.reporter.add(Problem{Pos: e.pos, Warning: true, Repair: &Repair{Pos: e.pos, Why: "left out, because an address above has the same settings"},
				Text: fmt.Sprintf("this address is already defined %s, with the same settings", refer(e.pos, other.Pos))})
		} else {
			b.mistake(e.posOf(a.given()), "%s matches the same addresses as %s %s; change one of them",
				spelling(a.Prefix, a.Pattern), spelling(other.Prefix, other.Pattern), refer(e.pos, other.Pos))
		}
		return
	}
	b.addressAt[match] = len(b.config.Addresses)
	b.warnMeaningless(e, a.Distribution)
	b.config.Addresses = append(b.config.Addresses, a)
}

// given is the attribute that says what an address matches.
func (a *Address) given() string {
	if a.Pattern != "" {
		return "pattern"
	}
	return "prefix"
}

// spelling returns what the file says an address or a link route matches.
func spelling(prefix, pattern string) string {
	if pattern != "" {
		return "pattern " + quoted(pattern)
	}
	return "prefix " + quoted(prefix)
}
