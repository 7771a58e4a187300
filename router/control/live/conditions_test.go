package live

import (
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/problems"
	"sluice/router/forward"
	"sluice/router/forward/table"
	"sluice/router/listen"
	"sluice/router/peer/admission"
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

func surveyOfOneAddress(t forward.Treatment) *survey {
	addresses := table.New(func(address.Address) forward.Treatment { return t })
	v := &survey{State: New(Options{Shared: &admission.Router{Table: addresses}})}
	addresses.Acquire(address.Parse("q", address.Identity{}))
	return v
}

func TestWhichWorkersHang(t *testing.T) {
	const job = time.Minute
	for name, c := range map[string]struct {
		key                string
		workQueue          bool
		silent, stuckAfter time.Duration
		want               bool
	}{
		"silent for a whole job": {"M0q", true, job, time.Second, true},
		"may still be working":   {"M0q", true, job - 1, time.Second, false},
		"not stuck yet":          {"M0q", true, job, 2 * job, false},
		"detection is off":       {"M0q", true, job, 0, false},
		"no work queue":          {"M0q", false, job, time.Second, false},
		"the address has gone":   {"M0gone", true, job, time.Second, false},
	} {
		v := surveyOfOneAddress(forward.Treatment{Distribution: forward.Balanced, WorkQueue: c.workQueue, UnsettledTimeout: int64(job)})
		v.s.Now, v.s.StuckAfter = second(0).Add(c.silent), c.stuckAfter
		if v.hangs(&knownLink{address: c.key, silentSince: second(0)}) != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
		if v.hangs(&knownLink{address: c.key}) {
			t.Errorf("%s: a worker hangs although no job has timed out", name)
		}
	}
}

func TestRationingBlamesAClientThatHasStoppedReading(t *testing.T) {
	for name, c := range map[string]struct {
		read          uint64
		after, before time.Duration // since the first look; of rationing before it
		another, want bool
	}{
		"stopped":            {stoppedBytes - 1, stoppedAfter, 0, false, true},
		"stopped just now":   {0, stoppedAfter - 1, 0, false, false},
		"reading":            {stoppedBytes, stoppedAfter, 0, false, false},
		"another client":     {0, stoppedAfter, 0, true, false},
		"reading too slowly": {stoppedBytes, 0, rationPatience, false, true},
	} {
		r, client := rationing{since: second(0).Add(-c.before)}, &Connection{Driver: new(driver.Driver)}
		r.blames(client, second(0))
		client.Driver.BytesOut.Add(c.read)
		if c.another {
			client = &Connection{Driver: new(driver.Driver)}
		}
		if r.blames(client, second(0).Add(c.after)) != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}
