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
