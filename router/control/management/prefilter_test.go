package management

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/measure"
)

// manyLinks counts the links that the desk has asked for.
type manyLinks struct {
	*fake
	calls, found int
}

func (r *manyLinks) FindLinks(lr LinkRange) (ids []uint64, more bool) {
	ids, more = r.fake.FindLinks(lr)
	r.calls++
	r.found += len(ids)
	return ids, more
}

func newManyLinks(t *testing.T, n uint64) (*manyLinks, *Desk) {
	r := &manyLinks{fake: newFake(t)}
	clear(r.links)
	for id := range n {
		r.links[id+1] = Link{ID: id + 1, Name: fmt.Sprint("l", id), Key: fmt.Sprint("M0a", id), Container: fmt.Sprint("c", id%10)}
	}
	d := NewDesk(r)
	t.Cleanup(d.retained.clear)
	return r, d
}

func TestLinksAreListedAsFarAsTheyAreRead(t *testing.T) {
	r, d := newManyLinks(t, 1000)
	all, _ := fetch(t, d, "x", "router.link", 0, 0, columns("name"))
	r.calls, r.found = 0, 0
	var paged []string
	for offset := 0; offset <= len(all); offset += 10 {
		page, _ := fetch(t, d, "x", "router.link", offset, 10, columns("name"))
		paged = append(paged, page...)
		if r.found > 2*len(paged) {
			t.Fatalf("%d links were listed for %d rows", r.found, len(paged))
		}
	}
	if len(all) != 1000 || !slices.Equal(paged, all) || r.calls > 8 {
		t.Errorf("%d of %d rows from %d lists", len(paged), len(all), r.calls)
	}
	if page, _ := fetch(t, d, "y", "router.link", 123, 3, columns("name")); !slices.Equal(page, all[123:126]) {
		t.Errorf("a page without a cursor is %v, want %v", page, all[123:126])
	}
}

func TestPrefilterKeepsTheRows(t *testing.T) {
	for i, c := range []struct {
		where  []any
		looked int
	}{
		{[]any{m("attributes", []any{"linkName", "owningAddr"}, "contains", []any{"A77"})}, 1},
		{[]any{m("attributes", []any{"connectionContainer"}, "in", []any{"c1"}, "not", true)}, 90},
		{[]any{m("attributes", []any{"name", "identity"}, "in", []any{"l3", "9"})}, 100},
		{[]any{m("attributes", []any{"linkDir"}, "in", []any{"out"}), m("attributes", []any{"name"}, "contains", []any{"l1"})}, 11},
	} {
		r, d := newManyLinks(t, 100)
		want, summary := fetch(t, d, "x", "router.link", 0, 0, m("attributeNames", []any{"name"}, "where", c.where))
		r.found = 0
		got, rest := fetch(t, d, "x", "router.link", 0, 0, m("attributeNames", []any{"name"}, "where", c.where, "listed", false))
		if len(want) == 0 || !slices.Equal(got, want) || "listed=100 "+rest != summary || r.found != c.looked {
			t.Errorf("%d: got %v (%s) from %d links, want %v (%s) from %d", i, got, rest, r.found, want, summary, c.looked)
		}
	}
}

func TestCursorIgnoresTheOrderOfKeys(t *testing.T) {
	c, d, _ := newCrowded(t, newFake(t), 20)
	fetch(t, d, "x", "traffic", 0, 5, m("where", []any{m("attributes", []any{"address"}, "contains", []any{"a"})}, "limit", int32(9)))
	fetch(t, d, "x", "traffic", 5, 5, m("limit", int32(9), "where", []any{m("contains", []any{"a"}, "attributes", []any{"address"})}))
	if c.listed != 1 {
		t.Errorf("two pages took %d lists", c.listed)
	}
}

func TestRouterIDNeedsNoOverview(t *testing.T) {
	d := NewDesk(withoutOverview{newFake(t)})
	if ids, _ := fetch(t, d, "x", "router", 0, 1, columns("id", "mode")); !slices.Equal(ids, []string{d.router.Self().ID}) {
		t.Errorf("got %v", ids)
	}
}

func FuzzAppendLower(f *testing.F) {
	f.Add("M0Jobs/Ä\xffZ")
	f.Fuzz(func(t *testing.T, s string) {
		if got, want := string(appendLower(nil, s)), strings.ToLower(s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

type withoutOverview struct{ *fake }

func (withoutOverview) Overview() measure.Snapshot { panic("the whole router is measured") }

func TestSubscriptionFilterReadsEachName(t *testing.T) {
	row := measure.Subscription{Kind: "1", Key: "2", Address: "3", Share: "4", Container: "5", Filter: "6"}
	for _, name := range []string{"kind", "key", "address", "share", "container", "filter"} {
		value := subscriptionGetters[name](&row)
		s, _ := parseSelection(m("listed", false, "where", []any{m("attributes", []any{name}, "in", []any{value})}))
		if match := subscriptionFilter(s); !match(&row) || match(new(measure.Subscription)) {
			t.Errorf("the condition does not read %s", name)
		}
	}
}
