package retry

import (
	"strings"
	"testing"
)

func TestMissed_Intersect(t *testing.T) {
	parse := func(names string) (m Missed) {
		for name := range strings.FieldsSeq(names) {
			m = m.With(name)
		}
		return m
	}
	const many = "q p o n m l k j i h g f e d c b a r"
	for _, c := range []struct{ first, second, want string }{
		{"a b", "c b b", "b"},
		{"a", "b", ""},
		{"r", "ra rb s", "ra rb"},
		{"ra", "r", "ra"},
		{"ra", "rb", ""},
		{many, many, "a b c d e f g h i j k l m n o p"},
	} {
		if got := strings.Join(parse(c.first).intersect(parse(c.second)), " "); got != c.want {
			t.Errorf("%q and %q have %q in common, want %q", c.first, c.second, got, c.want)
		}
	}
}

func TestPartialRounds(t *testing.T) {
	var p PartialRounds
	for i, round := range []struct {
		missed         string
		refuser        uint64
		seen, complete bool
	}{
		{"a b", 1, true, false}, {"b c", 2, true, false}, {"a c", 3, true, true},
		// Workers that come and go have only prefetched the job.
		{"a", 4, false, false}, {"b", 5, false, false}, {"a", 0, false, false}, {"b", 0, false, false},
		// One that releases it twice has seen it.
		{"a", 4, false, false}, {"b", 6, false, true},
	} {
		if got := p.Add(strings.Fields(round.missed), round.refuser, round.seen); got != round.complete {
			t.Errorf("after round %d, complete is %t", i, got)
		}
	}
	p.Add(Missed{"a"}, 1, true)
	if p.Restart(); p.Add(Missed{"b"}, 1, true) {
		t.Error("a round counts twice")
	}
}
