package network

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"sluice/buffers"
	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/forward"
	"sluice/router/forward/quota"
)

func mobile(text string) address.Address {
	return address.Address{Class: address.Mobile, Phase: address.PhaseDefault, Text: text}
}

// announce has router B announce the addresses "0", "1" and so on.
func announce(n *Network, addresses int) {
	for i := range addresses {
		n.add(mesh.RemoteAdd{Router: "B", Key: fmt.Sprint("M0", i), Treatment: mesh.TreatmentClosest})
	}
	settle(n)
}

func settle(n *Network) {
	for !n.applied() {
	}
}

func costs(a *forward.Address) (list []uint32) {
	for _, far := range a.Far() {
		list = append(list, far.Cost)
	}
	return list
}

func TestDormant_AllocatesNothingForAnAddress(t *testing.T) {
	const addresses = 20_000
	n, routes := testNetwork(t, 0)
	announce(n, addresses)
	if table := n.cfg.Table; table.Len() != 1 || table.DormantLen() != addresses || len(n.reach) != 1 || len(n.dormant.routes) != 1 {
		t.Fatalf("%d addresses, %d dormant ones, %d reaches, %d routes", table.Len(), table.DormantLen(), len(n.reach), len(n.dormant.routes))
	}
	if allocs := testing.AllocsPerRun(100, func() {
		n.makeChange(change{key: "M0new", location: location{"B", mesh.TreatmentClosest}})
		n.makeChange(change{key: "M0new", location: location{router: "B"}, gone: true})
	}); allocs > 0 {
		t.Errorf("%v allocations for an address that comes and goes", allocs)
	}
	if n.follow(routes(2)); len(n.dirty) != 1 {
		t.Errorf("new paths change %d addresses, want only that of the router", len(n.dirty))
	}
	settle(n)
	a := n.cfg.Table.Find(mobile("7"))
	if a == nil || a.Distribution != forward.Closest || !slices.Equal(costs(a), []uint32{2}) {
		t.Fatalf("woken as %+v", a)
	}
	for i := range addresses {
		n.remove(fmt.Sprint("M0", i), "B")
	}
	settle(n)
	if table := n.cfg.Table; table.Len() != 1 || table.DormantLen()+n.dormant.count+len(n.dormant.routes)+n.dormant.awake.Len() > 0 {
		t.Errorf("%d addresses are left, and %+v", table.Len(), &n.dormant)
	}
}

// Whenever an address wakes, it follows the changes of paths and announcements.
func TestDormant_WakesDuringChanges(t *testing.T) {
	const addresses = 2000
	n, routes := testNetwork(t, 0)
	announce(n, addresses)
	var wakers sync.WaitGroup
	wakers.Go(func() {
		for i := range addresses {
			if n.cfg.Table.Find(mobile(fmt.Sprint(i))) == nil && i%2 == 0 {
				t.Errorf("address %d is not found", i)
			}
		}
	})
	for i := 1; i < addresses; i += 2 {
		if n.remove(fmt.Sprint("M0", i), "B"); i%100 == 1 {
			n.follow(routes(int64(i)))
		}
		settle(n)
	}
	n.follow(routes(5))
	settle(n)
	wakers.Wait()
	settle(n)
	for i := range addresses {
		a, dormant := n.cfg.Table.Peek(mobile(fmt.Sprint(i)))
		if dormant != nil || (a != nil) != (i%2 == 0) || a != nil && !slices.Equal(costs(a), []uint32{5}) {
			t.Fatalf("address %d is %+v, %+v", i, a, dormant)
		}
	}
}

func TestDormant_IdleAddressesKeepToTheirShare(t *testing.T) {
	const addresses = 5000
	n, _ := testNetwork(t, 0)
	pool := new(buffers.Pool)
	pool.SetLimit(8 << 20)
	n.SetLedger(quota.NewLedger(pool, func() (int64, int64) { return 0, 0 }))
	announce(n, addresses)
	linked := n.cfg.Table.Acquire(mobile("0"))
	defer linked.Forsake()
	for i := range addresses {
		if n.cfg.Table.Find(mobile(fmt.Sprint(i))) == nil {
			t.Fatalf("address %d is not found", i)
		}
		if i%100 == 99 {
			settle(n)
			if awake := n.cfg.Table.Len() - 2; awake > n.remote.MaxAwake() || pool.Charged() < int64(awake)*quota.AwakeBytes {
				t.Fatalf("%d addresses without links are awake, and %d bytes are charged", awake, pool.Charged())
			}
		}
	}
	n.report(time.Time{}, true)
	if a, _ := n.cfg.Table.Peek(mobile("0")); a != linked || n.Status().Addresses != addresses {
		t.Errorf("the address with a link is %p, was %p; %d addresses", a, linked, n.Status().Addresses)
	}
}

// A dormant address takes a new rule like any idle one: when no other router disputes it.
func TestDormant_FollowsItsRule(t *testing.T) {
	n, _ := testNetwork(t, 0)
	announce(n, 2)
	n.add(mesh.RemoteAdd{Router: "B", Key: "M01", Treatment: mesh.TreatmentMulticast})
	settle(n)
	changes := n.cfg.Table.Changes()
	changes.Apply(func(name address.Address) (forward.Treatment, bool) {
		if name.Class != address.Mobile {
			return forward.Treatment{}, false
		}
		return forward.Treatment{Distribution: forward.Multicast, HighCount: 7}, true
	})
	for text, want := range map[string]forward.Distribution{"0": forward.Closest, "1": forward.Multicast} {
		if a := n.cfg.Table.Find(mobile(text)); a.Distribution != want || a.HighCount != 7 {
			t.Errorf("address %s has %+v, want %v", text, a.Treatment, want)
		}
	}
	var stale []string
	changes.Stale(func(_ *forward.Address, name, _ string, disputed bool) {
		stale = append(stale, fmt.Sprint(name, " ", disputed))
	})
	if !slices.Equal(stale, []string{"0 true"}) {
		t.Errorf("stale: %v", stale)
	}
}
