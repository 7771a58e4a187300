package subscription

import (
	"strings"
	"testing"
)

func TestOnlyValidSpecsAreParsed(t *testing.T) {
	for spec, valid := range map[Spec]bool{
		{Address: "a/#"}:                                         true,
		{Address: "a", Implicit: true}:                           true,
		{Tenant: "t/", Address: "a", Share: "s", Container: "c"}: true,
		{Share: "s"}:                                        false,
		{Address: "\xff", Share: "s"}:                       false,
		{Address: "/a", Share: "s"}:                         false,
		{Tenant: "t", Address: "a", Share: "s"}:             false,
		{Address: "a/#", Implicit: true}:                    false,
		{Address: "a"}:                                      false,
		{Address: "a/#", Container: "c"}:                    false,
		{Address: "a/#", Filter: "f"}:                       false,
		{Tenant: "t//", Address: "a/#"}:                     false,
		{Tenant: "*/", Address: "a", Share: "s"}:            false,
		{Address: "a", Share: strings.Repeat("s", MaxName)}: false,
		{Address: strings.Repeat("a/", maxWords-1) + "#"}:   true,
		{Address: strings.Repeat("a.", maxWords) + "#"}:     false,
	} {
		if err := spec.Validate(); (err == nil) != valid {
			t.Errorf("%.40v: Validate returns %v", spec, err)
		}
		if got, ok := Parse(spec.Name()); ok != valid || (ok && got != spec) {
			t.Errorf("%.40v: Parse returns %.40v, %v", spec, got, ok)
		}
	}
	if _, ok := Parse((&Spec{Address: "a", Implicit: true}).Name() + "AAAA"); ok {
		t.Error("a name with trailing bytes is accepted")
	}
}

func TestFindDistinguishesSpecsWithOneSource(t *testing.T) {
	specs := []*Spec{
		{Address: "t/a", Share: "s"}, {Address: "t/a", Implicit: true}, {Tenant: "t/", Address: "a", Share: "s"},
		{Address: "t/a/#"}, {Address: "t.a.#"}, {Tenant: "t/", Address: "a/#"},
	}
	var x Index[int]
	for i, s := range specs {
		if other, found := x.Find(s); found {
			t.Errorf("%+v is mistaken for %+v", s, specs[other])
		}
		x.Add(s, i)
		if got, found := x.Find(s); !found || got != i {
			t.Errorf("%+v: got %d, %v", s, got, found)
		}
	}
}

func TestFilterAsLongAsAPlaceholder(t *testing.T) {
	for key, want := range map[string]bool{
		placeholder("a"): true, "x" + samplePlaceholder[1:]: false, samplePlaceholder[:len(samplePlaceholder)-1] + "x": false,
	} {
		if got := (&Spec{Filter: key}).HasPlaceholder(); got != want {
			t.Errorf("%q: got %v", key, got)
		}
	}
}
