package forward

import (
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/links"
)

// A recalled message that is back ends its own claim only, and not its claim on a worker.
func TestStreams_EndRecall(t *testing.T) {
	first, second, worker := new(links.Delivery), new(links.Delivery), new(Destination)
	onWorker, other := &workerWait{d: first, worker: worker, until: 30}, &workerWait{d: second, until: 20}
	x := &streams{claims: []*workerWait{onWorker, {d: first, until: 10}, other}}
	x.endRecall(first)
	if !slices.Equal(x.claims, []*workerWait{onWorker, other}) || !x.recalls() || x.nextExpiry() != 20 {
		t.Errorf("after the first: %d claims, recalls %v, expiry %d", len(x.claims), x.recalls(), x.nextExpiry())
	}
	x.endRecall(second)
	if !x.claimed(worker) || x.recalls() || x.nextExpiry() != 30 {
		t.Errorf("after the second: %d claims, recalls %v, expiry %d", len(x.claims), x.recalls(), x.nextExpiry())
	}
}

func TestWithoutPrefix_OnlyBetweenRouters(t *testing.T) {
	for to, want := range map[string]string{
		Prefix("A") + "/+q":   "q",
		Prefix("A") + "/=q":   "q",
		Prefix("A"):           Prefix("A"),
		"A" + afterID + "/+q": "A" + afterID + "/+q",
	} {
		if got := string(withoutPrefix([]byte(to))); got != want {
			t.Errorf("%q: got %q", to, got)
		}
	}
}

func TestLookUpExisting_SkipsRouterAddresses(t *testing.T) {
	a := new(Address)
	n := &Anonymous{Lookup: func([]byte, byte) (*Address, *amqp.Error) { return a, nil }}
	for to, want := range map[string]*Address{"q": a, "_topo/0/A/q": nil, "_edge/E/q": nil} {
		if n.lookUpExisting([]byte(to), 0) != want {
			t.Errorf("%s: the lookup is wrongly made or skipped", to)
		}
	}
}
