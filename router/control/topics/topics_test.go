package topics

import (
	"fmt"
	"slices"
	"testing"

	"sluice/amqp"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/store"
	"sluice/router/forward"
	"sluice/router/forward/table"
)

func start() *Topics {
	t := table.New(func(address.Address) forward.Treatment { return forward.Treatment{} })
	return New(store.New(), address.Identity{ID: "A"}, t, func([]byte, byte) (*forward.Address, *amqp.Error) { return nil, nil })
}

// load puts the exchanges and bindings of files into force.
func load(t *testing.T, x *Topics, c *config.Config) {
	t.Helper()
	if _, err := x.store.Load(c, x.store.Exchanges, x.store.Bindings); err != nil {
		t.Fatal(err)
	}
}

// create adds an entity as management does, and returns its number.
func create[T any](t *testing.T, in *store.Table[T], entity T) uint64 {
	id, err := in.Create(entity)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// However many bindings there are, one more is no more work.
func TestBindingsAreMadeOneByOne(t *testing.T) {
	work := func(others int) float64 {
		x := start()
		create(t, x.store.Exchanges, config.Exchange{Name: "x", Address: "x"})
		for i := range others {
			create(t, x.store.Bindings, config.Binding{Exchange: "x", Key: fmt.Sprint("a.", i), NextHop: fmt.Sprint(i)})
		}
		return testing.AllocsPerRun(100, func() {
			if err := x.DeleteBinding(create(t, x.store.Bindings, config.Binding{Exchange: "x", Key: "b.c", NextHop: "d"})); err != nil {
				t.Error(err)
			}
		})
	}
	if few, many := work(10), work(10_000); many > few+5 {
		t.Errorf("it allocates %v times with few others, and %v times with many", few, many)
	}
}

// Bindings stay while the exchange that they name is changed, and go with it when it is deleted.
func TestBindingsAndTheirExchange(t *testing.T) {
	x := start()
	c := &config.Config{
		Exchanges: []config.Exchange{{Name: "x", Address: "x"}, {Name: "y", Address: "y"}},
		Bindings:  []config.Binding{{Exchange: "x", Key: "a", NextHop: "b"}, {Exchange: "x", Key: "c", NextHop: "b"}, {Exchange: "y", Key: "a", NextHop: "b"}},
	}
	want := func(why string, bindings, ofX int) {
		t.Helper()
		if list := x.Exchanges(); len(x.Bindings()) != bindings || ofX >= 0 && (len(list) != 2 || !slices.ContainsFunc(list, func(e management.Exchange) bool { return e.Name == "x" && e.Bindings == ofX })) {
			t.Errorf("%s: %+v with %+v", why, list, x.Bindings())
		}
	}
	load(t, x, c)
	want("loaded", 3, 2)
	c.Exchanges = []config.Exchange{{Name: "x", Address: "z"}, {Name: "y", Address: "y"}}
	load(t, x, c)
	want("the exchange has another address", 3, 2)
	c.Bindings = c.Bindings[1:]
	load(t, x, c)
	want("one binding less", 2, 1)
	if !x.Bound(config.Binding{Name: "other", Exchange: "x", Key: "c", NextHop: "b"}) || x.Bound(config.Binding{Exchange: "x", Key: "a", NextHop: "b"}) {
		t.Error("what there is already")
	}
	if err := x.DeleteExchange(x.store.Exchanges.ID("name", "x")); err != nil {
		t.Error(err)
	}
	want("deleted", 1, -1)
}
