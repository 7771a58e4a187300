package drift

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCompareKeys_OrdersByKindNameAndPart(t *testing.T) {
	want := []Key{{LinkRoute, "z", "in"}, {Vhost, "a", "x"}, {Vhost, "a", "y"}, {Vhost, "b", ""}}
	got := []Key{want[3], want[2], want[1], want[0]}
	slices.SortFunc(got, compareKeys)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestDecode_BoundsRules(t *testing.T) {
	long := strings.Repeat("x", maxPattern+1)
	if set := encode(map[string]Rule{"a": {}, long: {}}).decode(nil); !slices.Equal(slices.Collect(maps.Keys(set.rules)), []string{"a"}) {
		t.Error("only the long pattern must be left out")
	}
	for _, s := range []snapshot{encode(map[string]Rule{"a": {Options: long}}), newSnapshot("[]")} {
		if s.decode(nil) != nil {
			t.Errorf("%.20s is usable", s.text)
		}
	}
}

func TestDecodeSections_BoundsSections(t *testing.T) {
	decode := func(list ...Section) sectionSet {
		b, err := json.Marshal(list)
		if err != nil {
			t.Fatal(err)
		}
		return decodeSections(string(b), nil)
	}
	long, plain := strings.Repeat("x", maxPattern+1), Section{Key: Key{Vhost, "a", ""}}
	got := decode(Section{Key: Key{Vhost, long, ""}}, Section{Key: Key{Vhost, "a", long}}, Section{Key: Key{Kind: "future"}}, plain)
	if diff := cmp.Diff(sectionSet{plain.Key: plain}, got); diff != "" {
		t.Error(diff)
	}
	if plain.Attributes = map[string]string{"a": strings.Repeat("x", maxAttributesBytes)}; decode(plain) != nil {
		t.Error("huge attributes are decoded")
	}
}

func TestStandsAlone_VhostNeedsBothPolicies(t *testing.T) {
	policy, vhost := Key{Kind: Policy}, Key{Kind: Vhost, Name: "v"}
	with, without := sectionSet{policy: {Key: policy}}, sectionSet{}
	if !standsAlone(vhost, with, with) || standsAlone(vhost, with, without) || standsAlone(vhost, without, with) {
		t.Error("a vhost is compared only if both routers have sent a policy")
	}
}

func TestComparer_BoundsAndRepeatsDifferences(t *testing.T) {
	rules := func(distribution string) snapshot {
		all := map[string]Rule{Default: {Distribution: "balanced"}}
		for i := range 150 {
			all[fmt.Sprint("q", i)] = Rule{Distribution: distribution}
		}
		return encode(all)
	}
	c := newComparer(rules("closest"), nil)
	for neighbour := range 2 {
		if got := c.compare(context.Background(), rules("multicast"), betweenInteriors); len(got) != 100 {
			t.Errorf("neighbour %d has %d differences", neighbour, len(got))
		}
	}
}
