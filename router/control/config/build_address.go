package config

import (
	"fmt"
	"reflect"
)

func (b *builder) addAddress(e *entity) {
	a := DefaultAddress()
	a.Pos = e.pos
	a.Name = e.text("name")
	a.Prefix = e.text("prefix")
	a.Pattern = e.text("pattern")
	a.Distribution = oneOf[Distribution](e, "distribution")
	a.Waypoint = e.yes("waypoint")
	a.IngressPhase = int(e.num("ingressPhase", 0))
	a.EgressPhase = int(e.num("egressPhase", 0))
	if a.Waypoint && e.get("ingressPhase") == nil && e.get("egressPhase") == nil {
		a.EgressPhase = 1
	}
	a.Priority = int(e.num("priority", -1))
	a.Fallback = e.yes("enableFallback")
	a.WaitingHighBytes = e.num("waitingHighBytes", 0)
	a.WaitingLowBytes = e.num("waitingLowBytes", 0)
	a.WaitingHighCount = int(e.num("waitingHighCount", 0))
	a.WaitingLowCount = int(e.num("waitingLowCount", 0))
	a.UnsettledTimeout = seconds(e, "unsettledTimeoutSeconds")
	a.Redeliver = e.yes("redeliver")
	a.MulticastPatience = seconds(e, "multicastPatienceSeconds")
	a.StallTimeout = seconds(e, "stallTimeoutSeconds")
	if a.Fallback && (a.Waypoint || a.IngressPhase != 0 || a.EgressPhase != 0) {
		b.mistake(e.posOf("enableFallback"), "enableFallback cannot be used together with waypoint, ingressPhase or egressPhase")
	}
	b.checkMarks(e, "waitingLowBytes", "waitingHighBytes")
	b.checkMarks(e, "waitingLowCount", "waitingHighCount")

	match, ok := b.matchOf(e, "address")
	if !ok {
		return
	}
	a.Match = match
	for _, other := range b.config.Addresses {
		if other.Match == match {
			if len(differences("address", reflect.ValueOf(other), reflect.ValueOf(a))) == 0 {
				b.reporter.add(Problem{Pos: e.pos, Warning: true, Repair: &Repair{Pos: e.pos, Why: "left out, because an address above has the same settings"},
					Text: fmt.Sprintf("this address is already defined %s, with the same settings", refer(e.pos, other.Pos))})
				return
			}
			b.mistake(e.posOf(a.given()), "%s matches the same addresses as %s %s; change one of them",
				a.spelling(), other.spelling(), refer(e.pos, other.Pos))
			return
		}
	}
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

// spelling returns what the file says an address matches.
func (a *Address) spelling() string {
	if a.Pattern != "" {
		return "pattern " + quoted(a.Pattern)
	}
	return "prefix " + quoted(a.Prefix)
}
