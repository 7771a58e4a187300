package pathfinder

import (
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/filter"
	"sluice/router/control/management/trace"
	"sluice/router/forward"
	"sluice/router/forward/preview"
	"sluice/router/peer/admission"
)

func finderAt(id address.Identity) *pathFinder {
	return &pathFinder{Router: &Router{Shared: &admission.Router{Identity: id}}, limit: 2, room: 1 << 20}
}

func TestVerdictAtAReceiver(t *testing.T) {
	finder := finderAt(address.Identity{ID: "A"})
	message, _ := (&messaging.Message{Body: ""}).Append(nil)
	finder.message.Reset(message, true)
	other, _ := filter.ParseSelector("k = 1")
	for _, c := range []struct {
		destination preview.Destination
		status      trace.Status
		reason      string
	}{
		{preview.Destination{Credit: 1}, trace.Delivered, ""},
		{preview.Destination{Filter: other, Skipped: true}, trace.Skipped, "the selector does not match"},
		{preview.Destination{Skipped: true}, trace.Skipped, trace.TooSlow},
		{preview.Destination{AtQuota: true}, trace.Waits, "it has no credit"},
		{preview.Destination{Credit: 1, AtQuota: true}, trace.Waits, "its unsettled messages have reached the redelivery quota"},
		{preview.Destination{Credit: 1, Occupied: true}, trace.Waits, "it is receiving a large message"},
		{preview.Destination{Credit: 1, Full: true}, trace.Waits, "it does not read fast enough"},
		{preview.Destination{Credit: 1, Waiting: 1}, trace.Waits, "it does not read fast enough"},
	} {
		if got := finder.verdict(c.destination); got.Status != c.status || got.Reason != c.reason {
			t.Errorf("%+v: got %+v", c.destination, got)
		}
	}
}

func TestStepToTheNextRouter(t *testing.T) {
	for _, c := range []struct {
		destination preview.Destination
		status      trace.Status
		followed    bool
	}{
		{preview.Destination{}, "", true},
		{preview.Destination{Farther: true, Waiting: 1}, trace.Skipped, false},
		{preview.Destination{Skipped: true, Waiting: 1}, trace.Skipped, false},
		{preview.Destination{Waiting: 1}, trace.Waits, true},
		{preview.Destination{Full: true}, trace.Waits, true},
	} {
		d := c.destination
		d.Hop = &links.Hop{ID: "B"}
		s := finderAt(address.Identity{ID: "A"}).hopStep(d, new(forward.Address), passage{})
		if s.Name != "B" || s.Status != c.status || (s.Next != nil) != c.followed || s.Waiting != d.Waiting {
			t.Errorf("%+v: got %+v", c.destination, s)
		}
	}
	if s := finderAt(address.Identity{ID: "E", Edge: true}).hopStep(preview.Destination{}, nil, passage{}); s.Status != trace.Waits || s.Next != nil {
		t.Errorf("an edge router without an uplink: got %+v", s)
	}
}

// A router that would not get the message is not counted as omitted.
func TestRoutersBeyondTheLimitAreCounted(t *testing.T) {
	hop := &links.Hop{ID: "B"}
	var parent trace.Step
	dests := []preview.Destination{{Hop: hop}, {Hop: hop}, {Hop: hop}, {Hop: hop, Farther: true}, {Hop: hop}}
	finderAt(address.Identity{ID: "A"}).destinations(&parent, dests, new(forward.Address), passage{})
	if len(parent.Steps) != 3 || parent.Steps[2].Name != "2 more routers" {
		t.Errorf("got %d steps, the last is %+v", len(parent.Steps), parent.Steps[len(parent.Steps)-1])
	}
}

func TestRoundTripTimesAreRoundedUp(t *testing.T) {
	for d, want := range map[time.Duration]float64{0: 0, 1: 0.01, 10 * time.Microsecond: 0.01, 1501 * time.Microsecond: 1.51} {
		if got := milliseconds(int64(d)); got != want {
			t.Errorf("%v: got %v, want %v", d, got, want)
		}
	}
}
