package lasting

import (
	"fmt"
	"slices"
	"testing"

	"sluice/router/address/subscription"
)

func TestRoster_EvictsTheOldestLooseSubscription(t *testing.T) {
	var r Roster
	var evicted []int
	for i := range MaxLoose + 2 {
		e := &Entry{Name: fmt.Sprint(i), Spec: &subscription.Spec{}, Evict: func() { evicted = append(evicted, i) }}
		r.Set(e, View{Known: Exists}, true)
	}
	if !slices.Equal(evicted, []int{0, 1}) {
		t.Errorf("evicted %v", evicted)
	}
}

func TestRoster_FindsDurableNamesakes(t *testing.T) {
	var r Roster
	add := func(spec subscription.Spec, known Status) *Entry {
		e := &Entry{Name: spec.Name(), Spec: &spec}
		r.Set(e, View{Known: known}, false)
		return e
	}
	present := add(subscription.Spec{Share: "s", Address: "a"}, Exists|Durable|Present)
	absent := add(subscription.Spec{Share: "s", Address: "b"}, Exists|Durable)
	add(subscription.Spec{Share: "s", Address: "c"}, Exists)
	add(subscription.Spec{Share: "s", Address: "a", Tenant: "acme/"}, Exists|Durable)
	add(subscription.Spec{Share: "s", Address: "a", Container: "client"}, Exists|Durable)
	if got := r.Namesakes(present.Spec); !slices.Equal(got, []subscription.Spec{*absent.Spec, *present.Spec}) {
		t.Errorf("namesakes: %+v", got)
	}
	r.Set(absent, View{}, false)
	if got := r.Namesakes(present.Spec); len(got) != 1 || r.Known(absent.Name) != 0 {
		t.Errorf("after one has ended: %+v", got)
	}
}

func FuzzParseKey(f *testing.F) {
	named, live := subscription.Spec{Share: "s", Address: "t/#"}, subscription.Spec{Address: "t/#"}
	if s, status, ok := ParseKey(Key(named.Name(), Exists|Durable)); !ok || s != named || status != Exists|Durable {
		f.Fatalf("the key is read as %+v, %b, %v", s, status, ok)
	}
	f.Add(Key(named.Name(), Exists|Durable))
	f.Add(Key(live.Name(), Exists))
	f.Fuzz(func(t *testing.T, key string) {
		s, status, ok := ParseKey(key)
		if !ok {
			return
		}
		if again, same, ok := ParseKey(Key(s.Name(), status)); !ok || again != s || same != status || s.Share == "" {
			t.Errorf("%q is read as %+v, and then as %+v", key, s, again)
		}
	})
}
