package forward

import (
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/links"
)

// addReceiver adds a destination with so much credit.
func addReceiver(p *destinations, credit amqp.SequenceNo, cost uint32) *Destination {
	s := &Destination{address: NewAddress("M0q", Treatment{}, Hooks{}), set: p, takesCredit: true, limit: credit, cost: cost}
	budgets := links.Budgets{Capacity: 100, OutgoingHigh: 1 << 20, OutgoingLow: 1 << 19}
	s.Outlet = links.NewSender(new(frames.Attach), budgets, links.ClientPeer("A", 0, 0), s, links.Info{}).Outlet()
	p.add(s)
	return s
}

// Equals take turns within their credit. Only a balanced address then uses a destination that costs more.
func TestDestinations_Choice(t *testing.T) {
	for distribution, want := range map[Distribution][]int{Balanced: {0, 1, 0, 0, 2}, Closest: {0, 1, 0, 0}} {
		p := &destinations{distribution: distribution}
		addReceiver(p, 3, 0)
		addReceiver(p, 1, 0)
		addReceiver(p, 1, 5)
		choose := p.balanced
		if distribution == Closest {
			choose = p.closest
		}
		var got []int
		for range 10 {
			if s := choose(new(queue), nil, nil); s != nil {
				s.takeCredit(1)
				got = append(got, int(s.index))
			}
		}
		if !slices.Equal(got, want) || p.credit != 5-len(want) {
			t.Errorf("%v: chose %v, want %v; %d credit is left", distribution, got, want, p.credit)
		}
	}
}

func TestSelection_IndexesEarlierDestinations(t *testing.T) {
	p := &destinations{distribution: Multicast}
	plain := addReceiver(p, 1, 0)
	if p.indexFilters(plain) || p.selection != nil {
		t.Error("an address without filters has an index")
	}
	noLocal := &Destination{Outlet: new(links.Outlet), set: p, wants: &condition{noLocal: true}}
	p.add(noLocal)
	p.indexFilters(noLocal)
	if got := p.selection.plain.AppendUnfiltered(nil); !slices.Equal(got, []*Destination{plain}) || p.selection.filtered.Len() != 1 {
		t.Errorf("%d are indexed without a condition, and %d with one", len(got), p.selection.filtered.Len())
	}
	p.unindexFilters(noLocal)
	if p.selection.filtered.Len() != 0 {
		t.Error("the condition has stayed")
	}
}
