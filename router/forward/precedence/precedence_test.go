package precedence

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Routers of all releases must agree on these bits.
func TestGroupOf(t *testing.T) {
	long := string(make([]byte, 100))
	for id, want := range map[string]Groups{"": 0, "a": 1 << 3, "b": 1 << 57, long + "more": GroupOf([]byte(long))} {
		if got := GroupOf([]byte(id)); got != want {
			t.Errorf("GroupOf(%q) = %x, want %x", id, got, want)
		}
	}
}

func TestPrecedes(t *testing.T) {
	for name, c := range map[string]struct {
		claim       Claim
		stops, want bool
	}{
		"older":                          {Claim{Rank: 1}, false, true},
		"newer":                          {Claim{Rank: 3, Stopping: true}, false, false},
		"the router that hands over":     {Claim{Rank: 2, Stopping: true}, false, true},
		"the router that takes over":     {Claim{Rank: 2}, true, false},
		"two that share a backlog":       {Claim{Rank: 2}, false, false},
		"older, while this router stops": {Claim{Rank: 1}, true, true},
		"older, while both routers stop": {Claim{Rank: 1, Stopping: true}, true, false},
	} {
		if got := c.claim.Precedes(2, c.stops); got != c.want {
			t.Errorf("%s: Precedes = %t", name, got)
		}
	}
}

func TestKey(t *testing.T) {
	claim := Claim{Groups: 0xf1, Rank: 17, Stalled: true}
	const key = "M0_$sluice.1/a/17/^f1.2/M0a/^b.c"
	if got := claim.Key("M0a/^b.c"); got != key {
		t.Errorf("the key is %q", got)
	}
	if address, got := ParseKey(key); address != "M0a/^b.c" || got != claim {
		t.Errorf("ParseKey = %q, %+v", address, got)
	}
	for _, other := range []string{"M0_$sluice.1/a/17/M0q", "M0_$sluice.1/a/17/M0q/^f1.2/M0q", "M017/^f1.2/M0q", "M0_$sluice.1/a/17/^f1.2/"} {
		if address, _ := ParseKey(other); address != "" {
			t.Errorf("%q is taken for a claim", other)
		}
	}
}

func FuzzParseKey(f *testing.F) {
	f.Add(Claim{Groups: All, Rank: 1, Stopping: true}.Key("M0q"))
	f.Fuzz(func(t *testing.T, key string) {
		address, claim := ParseKey(key)
		if againAddress, again := ParseKey(claim.Key(address)); againAddress != address || again != claim {
			t.Errorf("%q is %q %+v, and then %q %+v", key, address, claim, againAddress, again)
		}
	})
}

func TestRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		released := make(chan string, 10)
		r := Register{Released: func(address string) { released <- address }}
		var changed []string
		want := func(when string, others ...Claim) {
			t.Helper()
			synctest.Wait()
			if got := r.Others("q"); !slices.Equal(got, others) {
				t.Errorf("%s: the other routers claim %+v", when, got)
			}
		}
		r.SetJoining(true)
		want("while joining", Claim{Groups: All, Rank: 1<<63 - 2})
		r.SetJoining(false)
		if address := <-released; address != "" || !r.IsEmpty() {
			t.Errorf("the end of joining released %q", address)
		}

		older, newer := Claim{Groups: 0b011, Rank: 1, Stalled: true}, Claim{Groups: 0b100, Rank: 3}
		r.Set("q", "A", older)
		r.Set("q", Self, Claim{Groups: 0b1000, Rank: 2})
		r.Set("q", "B", newer)
		want("with two claims", older, newer)
		if sum := r.Sum("q"); sum != (Claim{Groups: 0b1111, Rank: 3}) {
			t.Errorf("the sum is %+v", sum)
		}
		if behind, ahead := r.NextRank("q", 2), r.NextRank("q", 1<<30); behind != 3+1<<24 || ahead != 1<<30 {
			t.Errorf("the next rank is %d by a slow clock, and %d by a fast one", behind, ahead)
		}

		rest := Claim{Groups: 0b001, Rank: 1}
		r.Set("q", "A", rest)
		r.Withdraw("q", "A", older, Linger)
		r.WithdrawAll("B", time.Second)
		time.Sleep(499 * time.Millisecond)
		want("while claims linger", rest, Claim{Groups: 0b011, Rank: 1}, newer)
		time.Sleep(time.Millisecond)
		want("after half a second", rest, newer)
		time.Sleep(500 * time.Millisecond)
		want("afterwards", rest)
		if address := <-released; address != "q" {
			t.Errorf("%q was released", address)
		}

		stop := r.Watch(func(address string) { changed = append(changed, address) })
		r.WithdrawAll("A", Linger)
		stop()
		r.WithdrawAll(Self, Linger)
		time.Sleep(time.Second)
		if !slices.Equal(changed, []string{"q", "q"}) || !r.IsEmpty() {
			t.Errorf("the watcher has seen %q, and the register is empty: %t", changed, r.IsEmpty())
		}
	})
}

func TestRegister_StoppingRouterReportsNoStall(t *testing.T) {
	var r Register
	r.Set("q", "B", Claim{Groups: All, Stalled: true})
	before := r.Sum("q").Stalled
	r.Stop()
	if after := r.Sum("q").Stalled; !before || after {
		t.Errorf("the sum is stalled before the stop: %t, and after it: %t", before, after)
	}
}
