package uplink

import (
	"fmt"
	"testing"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

func TestRefusalsOfAProxy(t *testing.T) {
	for condition, want := range map[amqp.Condition]bool{
		amqp.CondUnauthorizedAccess: true, amqp.CondInvalidField: true, amqp.CondResourceLimitExceeded: true, amqp.CondDetachForced: false,
	} {
		err := &amqp.Error{Condition: condition}
		if refuses(transport.CloseCause{Remote: true, Err: err}) != want || refuses(transport.CloseCause{Err: err}) {
			t.Errorf("%s is misjudged", condition)
		}
	}
	if refuses(transport.CloseCause{Remote: true}) {
		t.Error("a detach without an error counts as a refusal")
	}
}

func TestCapabilitiesNameThePhase(t *testing.T) {
	for phase, want := range map[byte]string{
		'0': "[] []",
		'1': "[qd.waypoint.2] [qd.waypoint.1]",
		'8': "[qd.waypoint.9] [qd.waypoint.8]",
		'9': "[] [qd.waypoint.9]",
		'F': "[qd.fallback] [qd.fallback]",
	} {
		name := address.Address{Class: address.Mobile, Phase: phase, Text: "q"}
		if got := fmt.Sprint(capabilities(name, In, forward.Treatment{}), capabilities(name, Out, forward.Treatment{})); got != want {
			t.Errorf("phase %c: got %s, want %s", phase, got, want)
		}
	}
}

// An uplink that has closed has no session, no control and no proxies to use.
func TestClosedUplinkStaysOutOfUse(t *testing.T) {
	u := &Uplink{Shared: new(Shared), peer: new(links.Peer), active: true, closed: true}
	for range 3 {
		u.has()
		u.asks()
	}
	if u.Active() || u.MayManage() || u.Shared.Conn() != nil || u.Ask(nil, "q", true, nil) {
		t.Error("the uplink is in use")
	}
}
