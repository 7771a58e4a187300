package lasting

import (
	"fmt"
	"slices"
	"testing"

	"sluice/router/address/subscription"
)

func TestOmissions_MayMatch(t *testing.T) {
	topics := []string{"t", "t/a", "t.a", "t/a/b", "t2/a", "u/a", "acme/t/a"}
	for _, c := range []struct {
		tenant, pattern string
		want            []string
	}{
		{"", "t/a", []string{"t/a"}},
		{"", "t/a/#", []string{"t/a", "t/a/b"}},
		{"", "t/*/b", []string{"t", "t/a", "t.a", "t/a/b"}},
		{"", "*/a", topics},
		{"acme/", "t/a", []string{"acme/t/a"}},
		{"acme/", "#", []string{"acme/t/a"}},
	} {
		var all Omissions
		list := all.NewList()
		list.Add("key", &subscription.Spec{Tenant: c.tenant, Share: "s", Address: c.pattern})
		got := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !all.MayMatch(topic) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%q in %q may match %q, want %q", c.pattern, c.tenant, got, c.want)
		}
		if list.Remove("key"); all.Any() {
			t.Errorf("%q stays omitted", c.pattern)
		}
	}
}

func TestOmissions_CountEachList(t *testing.T) {
	var all Omissions
	var heard []bool
	all.Watch(func(has bool) { heard = append(heard, has) })
	lists := []*OmissionList{all.NewList(), all.NewList()}
	for _, l := range append(lists, lists...) {
		l.Add("key", &subscription.Spec{Share: "s", Address: "t"})
	}
	if lists[0].Close(); !all.MayMatch("t") {
		t.Error("closing one list has withdrawn the other")
	}
	if lists[1].Remove("key"); all.MayMatch("t") || !slices.Equal(heard, []bool{true, false}) {
		t.Errorf("after both have ended, the watcher has heard %v", heard)
	}
}

func TestOmissions_CoverEveryTopicBeyondTheirLimit(t *testing.T) {
	var all Omissions
	list := all.NewList()
	for i := range maxOmitted + 1 {
		if all.MayMatch("other") {
			t.Fatalf("%d omissions match an unrelated topic", i)
		}
		list.Add(fmt.Sprint(i), &subscription.Spec{Share: "s", Address: fmt.Sprint("t/", i)})
	}
	if !all.MayMatch(fmt.Sprint("t/", maxOmitted)) || len(all.topics) > maxOmitted {
		t.Errorf("the last omission is forgotten, or %d digests are too many", len(all.topics))
	}
	if list.Close(); all.Any() {
		t.Error("a closed list stays in force")
	}
}
