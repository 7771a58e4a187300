package subscription

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func randomName(rng *rand.Rand, words ...string) string {
	name := "t"
	for range rng.IntN(4) {
		name += []string{"/", "/", "."}[rng.IntN(3)] + words[rng.IntN(len(words))]
	}
	return name
}

func TestIndexAgreesWithRegexp(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var x Index[int]
	var specs []*Spec
	var oracles []*regexp.Regexp
	translate := strings.NewReplacer("/#", "(/.*)?", ".#", `(\..*)?`, ".", `\.`, "*", "[^./]+")
	for len(specs) < 100 {
		if s := (&Spec{Address: randomName(rng, "a", "b", "*", "#"), Share: "s"}); s.Validate() == nil {
			x.Add(s, len(specs))
			specs, oracles = append(specs, s), append(oracles, regexp.MustCompile("^"+translate.Replace(s.Address)+"$"))
		}
	}
	for removed, s := range specs {
		for range 5 {
			topic := randomName(rng, "a", "a", "b", "*", "#", "")
			var want []int
			for i := removed; i < len(specs); i++ {
				if oracles[i].MatchString(topic) {
					want = append(want, i)
				}
			}
			if got := slices.Sorted(slices.Values(x.Match(nil, topic))); !slices.Equal(got, want) {
				t.Fatalf("%q matches %v, want %v", topic, got, want)
			}
		}
		x.Remove(s)
	}
}

func TestWildcardsStayInTheirSpace(t *testing.T) {
	for _, c := range []struct {
		tenant, pattern, topic string
		want                   bool
	}{
		{"v/", "#", "v/a", true}, {"v/", "#", "v", false}, {"v/", "#", "v.w/a", false}, {"v.w/", "#", "v/w/a", false},
		{"", "#", "_$temp.1", false}, {"", "*/a", "$sys/a", false}, {"", "$sys/*", "$sys/a", true},
	} {
		if got := (&Spec{Tenant: c.tenant, Address: c.pattern}).Matches(c.topic); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestMistakeHasPosition(t *testing.T) {
	if err := (&Spec{Address: "tü/#/a"}).Validate(); err == nil || !strings.Contains(err.Description, "position 4") {
		t.Error(err)
	}
}

func FuzzSpec(f *testing.F) {
	f.Add("v/", "t/*/#", "share", "t/a")
	f.Add("", "t/#", "", "oACgA3QvI6AAoACgAA")
	f.Fuzz(func(t *testing.T, tenant, pattern, share, text string) {
		Parse(Prefix + text)
		s := Spec{Tenant: tenant, Address: pattern, Share: share}
		parsed, ok := Parse(s.Name())
		if ok != (s.Validate() == nil) || ok && parsed != s {
			t.Fatalf("%+v is parsed as %+v, %v", s, parsed, ok)
		}
		if ok {
			var x Index[int]
			x.Add(&s, 0)
			if found := len(x.Match(nil, tenant+text)) == 1; found != s.Matches(tenant+text) {
				t.Fatalf("%+v, %q: the index says %v", s, text, found)
			}
		}
	})
}

func BenchmarkMatch(b *testing.B) {
	for _, n := range []int{10, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var x Index[int]
			for i := range n {
				x.Add(&Spec{Address: fmt.Sprintf("sensors/site%d/*/alarm", i)}, i)
			}
			var found []int
			for b.Loop() {
				found = x.Match(found[:0], "sensors/site7/door/alarm")
			}
		})
	}
}
