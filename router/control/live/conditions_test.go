package live

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
	"sluice/router/forward"
	"sluice/router/listen"
)

func TestWhichEndsOfAConnectionAreInterruptions(t *testing.T) {
	closed := func(why string) *transport.CloseCause {
		return &transport.CloseCause{Remote: true, Err: amqp.Errorf(amqp.CondInternalError, "%s", why)}
	}
	for name, c := range map[string]struct {
		role                 config.Role
		opened               bool
		cause                *transport.CloseCause
		interrupted, stopped bool
	}{
		"no cause":      {config.RoleInterRouter, true, nil, true, false},
		"lost":          {config.RoleEdge, true, &transport.CloseCause{Lost: true}, true, false},
		"idle timeout":  {config.RoleInterRouter, true, closed("idle time-out"), true, false},
		"closed":        {config.RoleInterRouter, true, closed("deleted"), false, false},
		"shutdown":      {config.RoleInterRouter, true, closed(problems.ShuttingDown), false, true},
		"never opened":  {config.RoleInterRouter, false, nil, false, false},
		"client":        {config.RoleNormal, true, nil, false, false},
		"broker":        {config.RoleRouteContainer, true, nil, true, false},
		"broker's stop": {config.RoleRouteContainer, true, closed(problems.ShuttingDown), false, false},
	} {
		st, conn := New(Options{}), ended("B", links.Endpoint, 0)
		conn.Role, conn.Opened, conn.Connector = c.role, c.opened, &listen.Connector{Name: "to-B"}
		st.Closed(conn, c.cause)
		if h := st.interruptions; (len(h.byPeer) > 0) != c.interrupted || (len(h.stopped) > 0) != c.stopped {
			t.Errorf("%s: interrupted %v, stopped %v", name, h.byPeer, h.stopped)
		}
	}
}

func TestDormantAddressIsOpenOnlyWithReceivers(t *testing.T) {
	if dormantGate(nil) != links.GateClosed || dormantGate(make([]forward.Far, 1)) != links.GateOpen {
		t.Errorf("the gate is %v without receivers, and %v with them", dormantGate(nil), dormantGate(make([]forward.Far, 1)))
	}
}

// An abort does not explain why a client stops reading.
func TestAbortIsNotBlamedForAFullSocketOrWindow(t *testing.T) {
	for _, k := range []*knownLink{{afterAbort: true, waits: forSocket}, {afterAbort: true, waits: forWindow}, {}} {
		if got := new(survey).abortOf(k); got != nil {
			t.Errorf("a link that waits for %q: got %+v", k.waits, got)
		}
	}
}

func TestWhichReceiversAreBehind(t *testing.T) {
	topic := forward.NewAddress("M0news", forward.Treatment{Distribution: forward.Multicast}, forward.Hooks{})
	const many = minUnsettled + 1
	for name, c := range map[string]struct {
		backlog forward.Backlog
		rate    float64
		want    bool
	}{
		"messages wait":  {forward.Backlog{Waiting: 1}, 1e9, true},
		"few unsettled":  {forward.Backlog{Unsettled: minUnsettled}, 0, false},
		"settles slowly": {forward.Backlog{Unsettled: many}, many / maxDelay.Seconds() / 2, true},
		"settles fast":   {forward.Backlog{Unsettled: many}, many / maxDelay.Seconds() * 2, false},
	} {
		if New(Options{}).isBehind(topic, c.backlog, c.rate) != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}
