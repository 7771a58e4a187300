package lasting

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/router/address/subscription"
	"sluice/router/wire"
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

func TestRoster_EvictsTheFullestWhenAllTogetherAreFull(t *testing.T) {
	var r Roster
	var evicted []int
	entries := make([]*Entry, 101)
	for i := range entries {
		entries[i] = &Entry{Name: fmt.Sprint(i), Spec: &subscription.Spec{}, Evict: func() { evicted = append(evicted, i) }}
		r.Set(entries[i], View{Known: Exists}, true)
		r.SetFill(entries[i], Full/1000)
	}
	if !r.SetFill(entries[7], Full*8/10) || len(evicted) > 0 {
		t.Fatalf("quiet subscriptions have left no room for a busy one; evicted %v", evicted)
	}
	if !r.SetFill(entries[8], Full*2/10) || !slices.Equal(evicted, []int{7}) {
		t.Fatalf("evicted %v in place of the fullest", evicted)
	}
	r.Set(entries[8], View{Known: Exists | Present}, false)
	if !r.SetFill(entries[9], Full*8/10) || r.SetFill(entries[9], Full) || !slices.Equal(evicted, []int{7, 9}) {
		t.Errorf("after a worker has returned, evicted %v", evicted)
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

// A router of 0.9 reads the number as eight bits, and ignores the key if that fails.
func TestKey_EveryStatus(t *testing.T) {
	spec := subscription.Spec{Share: "s", Address: "t/#"}
	for status := range Status(1 << facts) {
		key := Key(spec.Name(), status)
		if s, got, ok := ParseKey(key); !ok || s != spec || got != status {
			t.Fatalf("%q is read as %b, want %b", key, got, status)
		}
		number, _, _ := strings.Cut(strings.TrimPrefix(key, wire.KeyLasting), "/")
		if old, err := strconv.ParseUint(number, 10, 8); err != nil || Status(old) != status&0xff {
			t.Fatalf("0.9 reads %q as %b (%v)", key, old, err)
		}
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
