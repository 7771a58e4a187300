package topics

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/forward/preview"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestViewsShowSettingsAndCounts(t *testing.T) {
	x := start()
	exchange, binding := config.Exchange{Name: "x", Address: "x"}, config.Binding{Name: "b", Exchange: "x", Key: "a", NextHop: "q"}
	exchangeID, bindingID := create(t, x.store.Exchanges, exchange), create(t, x.store.Bindings, binding)
	r := x.store.Exchanges.Get(exchangeID).Live.(*running)
	r.Received.Add(9)
	r.Forwarded.Add(4)
	r.Diverted.Add(3)
	r.Dropped.Add(2)
	x.store.Bindings.Get(bindingID).Live.(*bound).in.Matched.Add(5)

	equal(t, "exchanges", x.Exchanges(), []management.Exchange{{Exchange: exchange, ID: exchangeID, Bindings: 1, Received: 9, Forwarded: 4, Diverted: 3, Dropped: 2}})
	want := management.Binding{Binding: binding, ID: bindingID, Matched: 5}
	equal(t, "bindings", x.Bindings(), []management.Binding{want})
	view, found := x.Binding(bindingID)
	id, named := x.BindingNamed("b")
	equal(t, "by number and by name", []any{view, found, id, named}, []any{want, true, bindingID, true})
	view, found = x.Binding(bindingID + 1)
	id, named = x.BindingNamed("c")
	equal(t, "unknown ones", []any{view, found, id, named}, []any{management.Binding{}, false, uint64(0), false})
}

func TestReloadChangesWhereMessagesGo(t *testing.T) {
	x := start()
	c := &config.Config{
		Exchanges: []config.Exchange{{Name: "x", Address: "x", Phase: 1, Alternate: "other", AlternatePhase: 2}},
		Bindings:  []config.Binding{{Name: "a", Exchange: "x", Key: "a", NextHop: "q", NextHopPhase: 3}, {Name: "b", Exchange: "x", Key: "b", NextHop: "q", NextHopPhase: 3}},
	}
	name := address.Parse("x", x.identity).WithPhase('1')
	check := func(subject string, want []preview.Binding, wantAlternate *preview.Binding) {
		t.Helper()
		matched, alternate := x.table.Find(name).Preview().Bindings(subject)
		equal(t, "bindings for "+subject, matched, want)
		equal(t, "alternate", alternate, wantAlternate)
	}
	load(t, x, c)
	check("a", []preview.Binding{{Key: "a", To: "q", Phase: '3'}}, &preview.Binding{To: "other", Phase: '2'})

	x.store.Bindings.Get(x.Bindings()[0].ID).Live.(*bound).in.Matched.Add(5)
	c.Exchanges = []config.Exchange{{Name: "x", Address: "x", Phase: 1}}
	load(t, x, c)
	equal(t, "count after a change of the exchange", x.Bindings()[0].Matched, 5)
	c.Bindings = []config.Binding{{Name: "a", Exchange: "x", Key: "c", NextHop: "r"}, c.Bindings[1]}
	load(t, x, c)
	for _, b := range x.Bindings() {
		equal(t, "count after a change of the binding", b.Matched, 0)
	}
	check("a", nil, nil)
	check("b", []preview.Binding{{Key: "b", To: "q", Phase: '3'}}, nil)
	check("c", []preview.Binding{{Key: "c", To: "r", Phase: '0'}}, nil)
	equal(t, "targets", len(x.store.Exchanges.All()[0].Live.(*running).targets), 2)
	x.Close()
	equal(t, "addresses after Close", x.table.Len(), 0)
}
