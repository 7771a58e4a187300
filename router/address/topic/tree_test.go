package topic

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func matchesOf(m Method, subject string, patterns ...string) (found []string) {
	t := NewTree[string](m)
	for _, p := range patterns {
		t.Add(p, p)
	}
	t.Match(subject, func(p string) { found = append(found, p) })
	slices.Sort(found)
	return slices.Compact(found)
}

func TestMatch(t *testing.T) {
	amqp := []string{"a.*", "a.b", "a.c.#", "a.b.c", "#", "#.c", "*.#.c", "a.#.#", "*", ""}
	for subject, want := range map[string]string{
		"":        " #",
		"a":       "# * a.#.#",
		"a.b":     "# a.#.# a.* a.b",
		"a.c":     "# #.c *.#.c a.#.# a.* a.c.#",
		"a.b.c":   "# #.c *.#.c a.#.# a.b.c",
		"a.c.d.e": "# a.#.# a.c.#",
		"c":       "# #.c *",
		"a..b":    "# a.#.#",
		"a/b":     "# *",
	} {
		if got := strings.Join(matchesOf(AMQP, subject, amqp...), " "); got != want {
			t.Errorf("%q: %q, want %q", subject, got, want)
		}
	}
	mqtt := []string{"a/b", "+/b", "a/#", "a/+", "#", "a/b/+", "*"}
	for subject, want := range map[string]string{"a": "# a/#", "a/b": "# +/b a/# a/+ a/b", "a/b/c": "# a/# a/b/+", "a/": "# a/# a/+", "a.b": "#", "*": "# *"} {
		if got := strings.Join(matchesOf(MQTT, subject, mqtt...), " "); got != want {
			t.Errorf("%q: %q, want %q", subject, got, want)
		}
	}
	if MQTT.Check("a/#/b") == nil || MQTT.Check("a/#") != nil || AMQP.Check("a.#.b") != nil {
		t.Error("where # may be")
	}
}

// likeTwin is the obvious definition.
func likeTwin(pattern, subject []string) bool {
	if len(pattern) == 0 {
		return len(subject) == 0
	}
	switch pattern[0] {
	case "#":
		return likeTwin(pattern[1:], subject) || len(subject) > 0 && likeTwin(pattern, subject[1:])
	case "*":
		return len(subject) > 0 && likeTwin(pattern[1:], subject[1:])
	}
	return len(subject) > 0 && pattern[0] == subject[0] && likeTwin(pattern[1:], subject[1:])
}

func TestMatchIsLikeItsTwin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		patterns := rapid.SliceOfN(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "*", "#"}), 1, 5), 1, 6).Draw(t, "patterns")
		subject := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), 1, 6).Draw(t, "subject")
		var all, want []string
		for _, p := range patterns {
			text := strings.Join(p, ".")
			all = append(all, text)
			if likeTwin(p, subject) {
				want = append(want, text)
			}
		}
		slices.Sort(want)
		if got := matchesOf(AMQP, strings.Join(subject, "."), all...); !slices.Equal(got, slices.Compact(want)) {
			t.Fatalf("%v: %v, want %v", subject, got, want)
		}
	})
}

// A tree from which values have been removed is as if they had never been there.
func TestRemove(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		patterns := rapid.SliceOfN(rapid.SampledFrom([]string{"", "a", "a.b", "a.*", "*.b", "#", "#.b", "a.#"}), 1, 12).Draw(t, "patterns")
		stay := rapid.IntRange(0, len(patterns)).Draw(t, "stay")
		tree, want := NewTree[int](AMQP), NewTree[int](AMQP)
		for i, p := range patterns {
			tree.Add(p, i)
			if i < stay {
				want.Add(p, i)
			}
		}
		for i := stay; i < len(patterns); i++ {
			tree.Remove(patterns[i], i)
		}
		tree.Remove("a.b.c", 0)
		for _, subject := range []string{"", "a", "b", "a.b", "a.c.b"} {
			var got, is []int
			tree.Match(subject, func(i int) { got = append(got, i) })
			want.Match(subject, func(i int) { is = append(is, i) })
			slices.Sort(got)
			slices.Sort(is)
			if !slices.Equal(got, is) {
				t.Fatalf("%q: %v, want %v", subject, got, is)
			}
		}
		if stay == 0 && !tree.root.empty() {
			t.Fatal("nodes are left")
		}
	})
}

// A subject comes from a client. Whatever it is, the work is bounded.
func TestHostileSubjectsAreCheap(t *testing.T) {
	tree := NewTree[int](AMQP)
	tree.Add(strings.Repeat("#.x.", 12)+"y", 1)
	found := 0
	tree.Match(strings.Repeat("x.", 3000)+"z", func(int) { found++ })
	if found != 0 {
		t.Error("it matches")
	}
}
