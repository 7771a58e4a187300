package web

import (
	"cmp"
	"slices"
	"strings"
)

// A ranking is a row's claim to a series of its own.
type ranking struct {
	memo *memo
	rank float64
}

// compareRankings puts the higher rank first, and orders equal ranks by name.
func compareRankings(a, b ranking) int {
	if c := cmp.Compare(b.rank, a.rank); c != 0 {
		return c
	}
	return strings.Compare(a.memo.key, b.memo.key)
}

// A topList finds the best of many rankings without sorting them all.
type topList struct {
	limit int
	best  []ranking
	full  bool // best[limit-1] is the worst that can still be chosen
}

func (t *topList) offer(k ranking) {
	if t.limit == 0 || (t.full && compareRankings(k, t.best[t.limit-1]) > 0) {
		return
	}
	t.best = append(t.best, k)
	if len(t.best) >= 2*t.limit {
		t.trim()
		t.full = true
	}
}

// trim drops the rankings beyond the limit, and returns the others.
func (t *topList) trim() []ranking {
	slices.SortFunc(t.best, compareRankings)
	t.best = t.best[:min(len(t.best), t.limit)]
	return t.best
}
