package triage

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/router/control/measure"
)

// maxUnfolded is the maximum number of similar entries that are listed separately. It also limits the examples in a summary.
const maxUnfolded = 3

// An Entry is one item of the list of problems: a paragraph of "sluice stat problems", or a card of the console.
type Entry struct {
	// Members are the reports of one cause, which differ in the router or the client. The first one heads the entry.
	Members []*Report
	// Effects are other problems of the same address that follow from a member. They begin with one of each kind, so that a
	// shortened list hides no kind.
	Effects []*Report
	// Folded are the entries for which this one stands, and which Summaries describes. They have no folded entries themselves.
	Folded []*Entry
}

// Head returns the report that gives the entry its heading.
func (e *Entry) Head() *Report { return e.Members[0] }

// Entries groups reports by cause, and keeps their order. It then folds the entries that began with the loss of a router into
// that router's entry, and the remaining entries of each kind and severity into the first of them.
func Entries(reports []*Report) []*Entry {
	entries := group(reports)
	entries = fold(entries, lostRouterOf(entries))
	type class struct {
		kind     measure.ProblemKind
		critical bool
	}
	first := make(map[class]*Entry)
	for _, e := range slices.Backward(entries) {
		first[class{e.Head().Kind, e.Head().Critical}] = e
	}
	return fold(entries, func(e *Entry) *Entry { return first[class{e.Head().Kind, e.Head().Critical}] })
}

// A groupKey is equal for reports that differ only in the router or the client.
type groupKey struct {
	cause string
	kind  measure.ProblemKind
	about string
	alone *Report
}

func (r *Report) groupKey() groupKey {
	about := cmp.Or(r.Address, r.Subject)
	switch {
	case r.cause() != "":
		return groupKey{cause: r.cause()}
	case about != "":
		return groupKey{kind: r.Kind, about: about}
	}
	return groupKey{alone: r}
}

// group returns an entry for each cause. Every report becomes a member or an effect of exactly one entry.
func group(reports []*Report) (entries []*Entry) {
	evidence := make(map[fault]*Report) // the first report of each fault
	for _, r := range slices.Backward(reports) {
		for _, f := range r.faults() {
			evidence[f] = r
		}
	}
	byKey := make(map[groupKey]*Entry)
	var effects []*Report
	for _, r := range reports {
		if evidence[r.followsFrom()] != nil {
			effects = append(effects, r)
			continue
		}
		e := byKey[r.groupKey()]
		if e == nil {
			e = new(Entry)
			byKey[r.groupKey()] = e
			entries = append(entries, e)
		}
		e.Members = append(e.Members, r)
	}
	for _, r := range effects {
		root := r
		for evidence[root.followsFrom()] != nil { // each chain ends, at the latest, at a stuck receiver
			root = evidence[root.followsFrom()]
		}
		e := byKey[root.groupKey()]
		e.Effects = append(e.Effects, r)
	}
	for _, e := range entries {
		e.Effects = eachKindFirst(e.Effects)
	}
	return entries
}

// eachKindFirst moves the first report of each kind to the front, and otherwise keeps the order.
func eachKindFirst(reports []*Report) []*Report {
	var firsts, others []*Report
	for _, r := range reports {
		if slices.ContainsFunc(firsts, func(first *Report) bool { return first.Kind == r.Kind }) {
			others = append(others, r)
		} else {
			firsts = append(firsts, r)
		}
	}
	return append(firsts, others...)
}

// lostRouterOf returns a function that finds the earliest loss of a router from which an entry follows. That function returns
// the entry itself if there is none.
func lostRouterOf(entries []*Entry) func(*Entry) *Entry {
	lost := slices.DeleteFunc(slices.Clone(entries), func(e *Entry) bool { return e.Head().Kind != measure.LostRouter })
	slices.SortStableFunc(lost, func(a, b *Entry) int { return cmp.Compare(a.Head().Since, b.Head().Since) })
	return func(e *Entry) *Entry {
		r := e.Head()
		i, _ := slices.BinarySearchFunc(lost, r.Since-lossSeconds, func(l *Entry, since int64) int { return cmp.Compare(l.Head().Since, since) })
		if r.mayFollowLoss() && i < len(lost) && closeInTime(lost[i].Head(), r) {
			return lost[i]
		}
		return e
	}
}

// fold groups entries by headOf. In each group of more than maxUnfolded, it folds the others into the head. It returns the
// remaining entries.
func fold(entries []*Entry, headOf func(*Entry) *Entry) (rest []*Entry) {
	sizes := make(map[*Entry]int)
	for _, e := range entries {
		sizes[headOf(e)]++
	}
	for _, e := range entries {
		head := headOf(e)
		if head == e || sizes[head] <= maxUnfolded {
			rest = append(rest, e)
			continue
		}
		head.Folded = append(append(head.Folded, e), e.Folded...)
		e.Folded = nil
	}
	return rest
}

// A Summary describes the folded problems of one kind.
type Summary struct {
	Text     string    // such as "23 more of this kind"
	Examples []*Report // they differ in their Name, or in the router at which messages wait
}

// Summaries returns a summary for each kind of folded entry, and then one for each kind among the effects of those entries.
func (e *Entry) Summaries() []Summary {
	var heads, effects []*Report
	for _, folded := range e.Folded {
		heads = append(heads, folded.Head())
		effects = append(effects, folded.Effects...)
	}
	var summaries []Summary
	for _, reports := range byKind(heads) {
		what := "more of this kind"
		if kind := reports[0].Kind; kind != e.Head().Kind {
			what = fmt.Sprintf("of kind %s began at the same time", kind)
		}
		summaries = append(summaries, summarize(reports, what))
	}
	for _, reports := range byKind(effects) {
		summaries = append(summaries, summarize(reports, fmt.Sprintf("of kind %s as a result", reports[0].Kind)))
	}
	return summaries
}

// byKind splits reports by kind, in the order in which the kinds first occur.
func byKind(reports []*Report) (lists [][]*Report) {
	index := make(map[measure.ProblemKind]int)
	for _, r := range reports {
		i, known := index[r.Kind]
		if !known {
			i = len(lists)
			index[r.Kind] = i
			lists = append(lists, nil)
		}
		lists[i] = append(lists[i], r)
	}
	return lists
}

func summarize(reports []*Report, what string) Summary {
	var examples []*Report
	count := 0
	for _, r := range reports {
		count += r.count()
		if len(examples) < maxUnfolded && !slices.ContainsFunc(examples, r.sameExample) {
			examples = append(examples, r)
		}
	}
	return Summary{fmt.Sprint(count, " ", what), examples}
}

// sameExample reports whether two examples would read alike. An example names its router if it has no other name, or if
// messages wait there.
func (r *Report) sameExample(other *Report) bool {
	if r.Name() != other.Name() || r.Waiting != other.Waiting {
		return false
	}
	return r.Router == other.Router || (r.Name() != "" && r.Waiting == 0)
}
