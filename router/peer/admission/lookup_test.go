package admission

import (
	"testing"

	"sluice/amqp"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/table"
)

// The phases of a name are different addresses, and so is what is no mobile one.
func TestLookup_Phase(t *testing.T) {
	treatment := func(address.Address) forward.Treatment { return forward.Treatment{Priority: -1} }
	rt := &Router{Identity: address.Identity{ID: "A"}, Table: table.New(treatment), Treatment: treatment}
	for _, key := range []string{"M0q", "M1q", "MFq", "Lq"} {
		name, _ := address.ParseKey(key)
		rt.Table.Acquire(name)
	}
	for _, c := range []struct {
		to    string
		phase byte
		key   string
	}{
		{"q", '0', "M0q"}, {"q", '1', "M1q"}, {"q", 'F', "MFq"}, {"q", '2', ""},
		{"_local/q", '1', "Lq"},
	} {
		a, refusal := rt.lookup([]byte(c.to), c.phase)
		if refusal != nil || (a == nil) != (c.key == "") || a != nil && a.Key != c.key {
			t.Errorf("%s in phase %c: %v, %v, want %q", c.to, c.phase, a, refusal, c.key)
		}
	}
}

// What sluice routers say to each other cannot be sent or received by clients, on any
// kind of link. Messages that another router passes on still find their way.
func TestLookup_ProtocolOfRouters(t *testing.T) {
	treatment := func(address.Address) forward.Treatment { return forward.Treatment{Priority: -1} }
	rt := &Router{Identity: address.Identity{ID: "A"}, Table: table.New(treatment), Treatment: treatment, Meshed: true}
	c := NewClient(rt, links.Budgets{}, links.ClientPeer("A", links.BelieveNone, links.AnnotateNone), links.Endpoint)
	rt.Table.Acquire(address.Address{Class: address.Router, Text: "B"})
	for _, to := range []string{
		"_$sluice.1/B", "_topo/0/B/$sluice.1", "amqp:/_topo/0/B/$sluice.1/+M0q", "_topo/0/A/$sluice.1", "_topo/0/all/$sluice.1",
		"_edge/E/$sluice.1/+M0q", "_local/$sluice.1",
	} {
		for _, sends := range []bool{true, false} {
			if _, refusal := c.resolve(to, sends); refusal == nil || refusal.Condition != amqp.CondNotAllowed {
				t.Errorf("%s, sends %v: %v", to, sends, refusal)
			}
		}
		for name, f := range map[string]forward.Anonymous{"client": {Lookup: rt.Place}, "edge router": rt.Anonymous()} {
			if _, refusal := f.Lookup([]byte(to), '0'); refusal == nil || refusal.Condition != amqp.CondNotAllowed {
				t.Errorf("%s, anonymous link of a %s: %v", to, name, refusal)
			}
		}
	}
	if a, refusal := rt.Passing().Lookup([]byte("_topo/0/B/$sluice.1"), '0'); a == nil || refusal != nil {
		t.Errorf("passing by: %v, %v", a, refusal)
	}
	if _, refusal := rt.Place([]byte("$sluice.1"), '0'); refusal != nil {
		t.Errorf("an address of clients: %v", refusal)
	}
}
