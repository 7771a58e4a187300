package shutdown

import (
	"slices"
	"testing"
	"time"
)

func TestRefusedExtraOfferDoesNotEndATurn(t *testing.T) {
	a, b := new(neighbour), new(neighbour)
	o := offers{to: a}
	o.turnAfter(&offer{to: b, extra: true}, false, time.Unix(1, 0), []*neighbour{a, b})
	if o.to != a || o.turn != 0 || o.refusals != 0 || !slices.Equal(o.refusedExtra, []*neighbour{b}) {
		t.Errorf("got %+v", o)
	}
}

func TestRefusalByTheLastNeighbourAfterItHasGone(t *testing.T) {
	now := time.Unix(1, 0)
	var o offers
	o.turnAfter(&offer{to: new(neighbour), madeAt: now}, false, now, nil)
	if o.refusals != 1 || !o.resumeAt.Equal(now.Add(refusalPause)) {
		t.Errorf("got %+v", o)
	}
}

func TestExpectationsAccumulate(t *testing.T) {
	var e expected
	for _, each := range []expected{{atBrokers: true}, {onRoutes: true}, {anywhere: true}, {}} {
		e.add(each)
	}
	if !e.atBrokers || !e.onRoutes || !e.anywhere {
		t.Errorf("got %+v", e)
	}
}
