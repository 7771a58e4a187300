package credit

import "testing"

type noLoad struct{}

func (noLoad) Load() uint32 { return 0 }

// A tick for an earlier deadline must not make the demand forget a later one: nothing else may happen at the address.
func TestDemandKeepsDeadlinesThroughEarlierTicks(t *testing.T) {
	const start = int64(1e15)
	var d Demand
	r := new(Router)
	d.Add(start, r, 1, noLoad{})
	var last Need
	tell := func(now int64) { d.Tell(now, func(_ *Router, n Need) { last = n }) }
	d.Waits(start, 5, 4, 1)
	tell(start)
	d.Grant(start, r, Grant{Ledger: 1, Serial: last.Serial, Granted: 5, Back: true})
	tell(start)
	if last.Returned != 5 {
		t.Fatalf("the recalled credit was not returned: %+v", last)
	}
	d.Grant(start, r, Grant{Ledger: 1, Serial: last.Serial, Granted: 5})
	asked := last.Serial
	for last.Serial == asked {
		now := d.Next()
		if now == 0 {
			t.Fatal("five messages wait without credit, a request or a deadline")
		}
		d.Tick(now)
		tell(now)
	}
	if last.Waiting == 0 {
		t.Errorf("the request is %+v", last)
	}
}

// A router that knows of 10 messages hears at once of each change that affects its grants, and of no other.
func TestDemandReportsChanges(t *testing.T) {
	for _, c := range []struct {
		waiting        int
		priority       uint8
		stored, speaks bool
	}{
		{10, 4, false, false},
		{20, 4, false, false},
		{3, 4, false, false},
		{21, 4, false, true},
		{0, 4, false, true},
		{11, 9, false, true},
		{10, 1, false, true},
		{10, 4, true, true},
	} {
		var d Demand
		d.Add(1, new(Router), 1, noLoad{})
		d.Waits(1, 10, 4, 1)
		d.Tell(1, func(*Router, Need) {})
		d.Stored = c.stored
		d.Waits(2, c.waiting, c.priority, 1)
		var got, want Need
		d.Tell(2, func(_ *Router, n Need) { got = n })
		if c.speaks {
			want = Need{Serial: 2, Waiting: uint32(c.waiting), Priority: c.priority, Stored: c.stored}
		}
		if got != want {
			t.Errorf("%+v: the router hears %+v", c, got)
		}
	}
}

// The router answers, but does not know of that credit.
func TestDemandReturnsCreditThatNobodyRecalls(t *testing.T) {
	d, r := new(Demand), new(Router)
	g := d.Add(1, r, 1, noLoad{})
	for now := int64(1); now < 11_000*ms; now += 100 * ms {
		d.Tick(now)
		d.Waits(now, 5-int(g.granted), 4, 1)
		d.Tell(now, func(_ *Router, n Need) { d.Grant(now, r, Grant{Ledger: 1, Serial: n.Serial, Granted: 5}) })
	}
	if g.returned != 5 {
		t.Errorf("%d of 5 are returned", g.returned)
	}
}

// Three busy routers are asked for a refused message. Another message does not wait for them.
func TestDemandAsksOthersBesideTheRequired(t *testing.T) {
	var d Demand
	for _, required := range []int{1, 1, 1, 0} {
		d.Add(1, new(Router), 1, noLoad{}).Require(required)
	}
	d.Waits(1, 2, 4, 1)
	asked := 0
	if d.Tell(1, func(*Router, Need) { asked++ }); asked != 4 {
		t.Errorf("%d of 4 routers are asked", asked)
	}
}
