package exchange

import (
	"testing"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/table"
)

// A router that is back before everybody has forgotten it stays known.
func TestRemove_KeepsARouterThatIsBack(t *testing.T) {
	x := New("A", table.New(func(address.Address) forward.Treatment { return forward.Treatment{} }))
	hop := links.NewHop("B", links.Budgets{}, nil)
	lost, back := x.Add("B", 1, hop), x.Add("B", 1, hop)
	x.Remove(lost)
	if x.Router(1) != &back.Router {
		t.Error("the router is not known any more")
	}
	x.Remove(back)
	if x.Router(1) != nil {
		t.Error("the router is still known")
	}
}
