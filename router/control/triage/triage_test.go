package triage

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/measure"
)

// texts identifies reports by their Text.
func texts(reports []*Report) string {
	var list []string
	for _, r := range reports {
		list = append(list, r.Text)
	}
	return strings.Join(list, " ")
}

// describe writes each entry as "members > effects (summary: examples)".
func describe(entries []*Entry) string {
	var list []string
	for _, e := range entries {
		text := texts(e.Members)
		if len(e.Effects) > 0 {
			text += " > " + texts(e.Effects)
		}
		for _, s := range e.Summaries() {
			text += fmt.Sprintf(" (%s: %s)", s.Text, texts(s.Examples))
		}
		list = append(list, text)
	}
	return strings.Join(list, "; ")
}

func TestSort(t *testing.T) {
	reports := []*Report{
		{Text: "g", Rank: 3}, {Text: "f", Rank: 2, Since: 2, Router: "r10"}, {Text: "e", Rank: 2, Since: 2, Router: "r9"},
		{Text: "d", Rank: 2, Since: 1, Router: "z"}, {Text: "c", Rank: 2, Since: 3, Waiting: 1},
		{Text: "b", Rank: 9, Critical: true}, {Text: "a", Rank: -1, Critical: true},
	}
	Sort(reports)
	if got := texts(reports); got != "a b c d e f g" {
		t.Errorf("got %s", got)
	}
}

func TestRootCauses(t *testing.T) {
	a, b := &Report{Text: "a", Cause: "a", Explains: []string{"b"}}, &Report{Text: "b", Cause: "b", Explains: []string{"b"}}
	for name, c := range map[string]struct {
		reports []*Report
		want    string
	}{
		"a problem does not explain itself": {[]*Report{b}, "b"},
		"effect after its cause":            {[]*Report{a, b}, "a"},
		"effect before its cause":           {[]*Report{b, a}, "a"},
		"cycle":                             {[]*Report{a, {Text: "x", Cause: "b", Explains: []string{"a"}}}, "a x"},
		"cycle beside another problem":      {[]*Report{a, {Text: "x", Cause: "b", Explains: []string{"a"}}, {Text: "y"}}, "a x y"},
		"chain":                             {[]*Report{{Text: "x", Cause: "x", Explains: []string{"a"}}, a, b}, "x"},
		"repetition":                        {[]*Report{a, {Text: "x", Cause: "a"}}, "a"},
		"no cause":                          {[]*Report{{Text: "x", Cause: "x", Explains: []string{""}}, {Text: "y"}, {Text: "z"}}, "x y z"},
		"partial":                           {[]*Report{a, {Text: "x", Cause: "a", Partial: true}, {Text: "y", Cause: "a", Partial: true}}, "x y"},
		"missing receiver":                  {[]*Report{{Text: "x", Kind: measure.NoReceivers, Cause: "b"}, a}, "a x"},
		"pending distribution":              {[]*Report{{Text: "x", Kind: measure.WrongDistribution, Cause: "a"}, {Text: "y", Kind: measure.WrongDistribution, Cause: "a"}}, "x"},
		"distribution":                      {[]*Report{{Text: "x", Kind: measure.WrongDistribution}, {Text: "x", Kind: measure.WrongDistribution}}, "x"},
	} {
		if got := texts(RootCauses(c.reports)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestReportAccountsForAnother(t *testing.T) {
	lost := Report{Kind: measure.LostRouter}
	for i, c := range []struct {
		root, effect Report
		want         bool
	}{
		{lost, Report{Kind: measure.NoReceivers, Since: 30}, true},
		{lost, Report{Kind: measure.NoReceivers, Since: 31}, false},
		{lost, Report{Kind: measure.NoReceivers, Since: -31}, false},
		{Report{Kind: measure.CertificateEnds}, Report{Kind: measure.NoReceivers}, false},
		{lost, Report{Kind: measure.FailingMessages}, false},
		{lost, Report{Kind: measure.FailingMessages, Others: 2}, true},
		{lost, Report{Kind: measure.FailingMessages, Cause: "a"}, true},

		{Report{Cause: "a"}, Report{Cause: "a"}, true},
		{Report{}, Report{}, false},
		{Report{Cause: "a", Explains: []string{"b"}}, Report{Cause: "b"}, true},
		{Report{Cause: "a", Explains: []string{"b"}}, Report{Cause: "c"}, false},
	} {
		if got := c.root.AccountsFor(&c.effect); got != c.want {
			t.Errorf("row %d: got %v", i, got)
		}
	}
}

func TestEntries(t *testing.T) {
	const stuck, failing, missing = measure.StuckReceiver, measure.FailingMessages, measure.NoReceivers
	at := func(text string, kind measure.ProblemKind, address string, changes ...func(*Report)) *Report {
		r := &Report{Text: text, Kind: kind, Address: address, Subject: address, Router: "A"}
		for _, change := range changes {
			change(r)
		}
		return r
	}
	client := func(router, id string) func(*Report) { return func(r *Report) { r.Router, r.Connection = router, id } }
	workers := func(r *Report) { r.SlowWorkers = true }
	backlog := func(r *Report) { r.Cause = "backlog" }
	explains := func(r *Report) { r.Explains = []string{"backlog"} }
	since := func(seconds int64) func(*Report) { return func(r *Report) { r.Since = seconds } }
	lost := func(id string, seconds int64) *Report { return at(id, measure.LostRouter, id, since(seconds)) }
	for name, c := range map[string]struct {
		reports []*Report
		want    string
	}{
		"one cause":   {[]*Report{{Text: "a", Cause: "x"}, {Text: "b", Cause: "y"}, {Text: "c", Cause: "x"}}, "a c; b"},
		"one address": {[]*Report{at("a", stuck, "q"), at("b", stuck, "p"), at("c", stuck, "q"), at("d", measure.FullAddress, "q")}, "a c; b; d"},
		"one subject": {[]*Report{{Text: "a", Subject: "x"}, {Text: "b", Subject: "x"}, {Text: "c"}, {Text: "d"}}, "a b; c; d"},
		"dead letters": {
			[]*Report{at("a", missing, "q"), at("b", measure.DeadLetters, "q"), at("c", measure.GivenUpJobs, "q"), at("d", measure.DeadLetters, "p")},
			"a > b c; d",
		},
		"each kind of effect first": {
			[]*Report{at("a", missing, "q"), at("b", measure.DeadLetters, "q"), at("c", measure.DeadLetters, "q"), at("d", measure.GivenUpJobs, "q")},
			"a > b d c",
		},
		"no address": {[]*Report{at("a", stuck, ""), at("b", measure.DeadLetters, "")}, "a; b"},
		"failures of the stuck receiver": {
			[]*Report{at("a", stuck, "q", client("A", "1")), at("b", failing, "q", client("A", "1")), at("c", failing, "q", client("B", "1"))},
			"a > b; c",
		},
		"failures of no receiver": {[]*Report{at("a", stuck, "q"), at("b", failing, "q")}, "a; b"},
		"effect of an effect": {
			[]*Report{at("a", failing, "q", client("A", "1")), at("b", measure.DeadLetters, "q"), at("c", stuck, "q", client("A", "1"))},
			"c > a b",
		},
		"slow workers": {
			[]*Report{at("a", stuck, "q"), at("b", measure.SlowSubscriber, "q", workers), at("c", measure.SlowSubscriber, "q")},
			"a > b; c",
		},
		"group at the stuck receiver": {
			[]*Report{at("a", stuck, "p", client("A", "1")), at("b", measure.StuckGroup, "q", client("A", "1")), at("c", measure.StuckGroup, "q", client("A", "2"))},
			"a > b; c",
		},
		"group behind another router": {
			[]*Report{at("a", stuck, "q", client("B", "1")), at("b", measure.StuckGroup, "q"), at("c", measure.StuckGroup, "p")},
			"a > b; c",
		},
		"lone sender": {
			[]*Report{at("a", measure.SlowSubscriber, "t/#", explains), at("b", measure.DominantSender, "t/x", backlog), at("c", measure.DominantSender, "t/x")},
			"a > b; c",
		},
		"three of a kind": {[]*Report{at("a", stuck, "a"), at("b", stuck, "b"), at("c", stuck, "c"), {Text: "d", Kind: stuck, Critical: true}}, "a; b; c; d"},
		"many of a kind": {
			[]*Report{
				at("a", stuck, "a"), at("b", stuck, "b"), at("c", stuck, "c"), at("d", stuck, "d"), at("e", stuck, "", func(r *Report) { r.Others = 20 }),
				at("f", measure.DeadLetters, "d"),
			},
			"a (23 more of this kind: b c d) (1 of kind dead-letters as a result: f)",
		},
		"distinct examples": {
			[]*Report{{Text: "a"}, {Text: "b", Router: "A"}, {Text: "c", Router: "A"}, {Text: "d", Router: "B"}},
			"a (3 more of this kind: b d)",
		},
		"lost routers": {
			[]*Report{
				lost("Y", 200), lost("X", 100), at("a", missing, "a", since(70)), at("b", missing, "b", since(130)), at("c", missing, "c", since(100)),
				at("d", missing, "d", since(131)), at("e", missing, "e", since(69)), at("f", stuck, "f", since(100)), at("g", missing, "g", since(200)),
			},
			"Y; X (3 of kind no-receivers began at the same time: a b c); d; e; f; g",
		},
		"a folded router brings its effects": {
			[]*Report{
				lost("W", 100), lost("X", 200), lost("Y", 300), lost("Z", 0), at("a", missing, "a"), at("b", missing, "b"), at("c", missing, "c"),
			},
			"W (3 more of this kind: X Y Z) (3 of kind no-receivers began at the same time: a b c)",
		},
	} {
		if got := describe(Entries(c.reports)); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

// Comparing every pair of these reports would take minutes.
func TestManyReportsAreAllListedOnce(t *testing.T) {
	kinds := []measure.ProblemKind{measure.LostRouter, measure.NoReceivers, measure.StuckReceiver, measure.FailingMessages, measure.DeadLetters}
	reports := make([]*Report, 100_000)
	for i := range reports {
		reports[i] = &Report{Kind: kinds[i%len(kinds)], Address: fmt.Sprint(i / 7), Connection: fmt.Sprint(i % 2), Since: int64(i)}
	}
	Sort(reports)
	listed := make(map[*Report]int)
	for _, top := range Entries(RootCauses(reports)) {
		for _, e := range append(top.Folded, top) {
			for _, r := range slices.Concat(e.Members, e.Effects) {
				listed[r]++
			}
		}
	}
	for i, r := range reports {
		if listed[r] != 1 {
			t.Fatalf("report %d is listed %d times", i, listed[r])
		}
	}
}
