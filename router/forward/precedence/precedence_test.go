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
		other, own Claim
		want       bool
	}{
		"older":                           {Claim{Rank: 1}, Claim{Rank: 2}, true},
		"newer":                           {Claim{Rank: 3, Stopping: true}, Claim{Rank: 2}, false},
		"the router that hands over":      {Claim{Rank: 2, Stopping: true}, Claim{Rank: 2}, true},
		"the router that takes over":      {Claim{Rank: 2}, Claim{Rank: 2, Stopping: true}, false},
		"two that share a backlog":        {Claim{Rank: 2}, Claim{Rank: 2}, false},
		"older, while this router stops":  {Claim{Rank: 1}, Claim{Rank: 2, Stopping: true}, true},
		"older, while both routers stop ": {Claim{Rank: 1, Stopping: true}, Claim{Rank: 2, Stopping: true}, false},
	} {
		if got := c.other.Precedes(c.own); got != c.want {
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
		want := func(when string, later Claim, beforeOwn Groups) {
			t.Helper()
			synctest.Wait()
			if sum, before := r.Awaited("q", Claim{Rank: 2}); sum != later || before != beforeOwn {
				t.Errorf("%s: Awaited = %+v, %b", when, sum, before)
			}
		}
		r.SetJoining(true)
		want("while joining", Claim{Groups: All}, 0)
		r.SetJoining(false)
		if address := <-released; address != "" || !r.IsEmpty() {
			t.Errorf("the end of joining released %q", address)
		}

		older := Claim{Groups: 0b011, Rank: 1, Stalled: true}
		r.Set("q", "A", older)
		r.Set("q", Self, Claim{Groups: 0b1000, Rank: 2})
		want("with a stalled claim", Claim{Groups: 0b011, Stalled: true}, 0b011)
		r.Set("q", "B", Claim{Groups: 0b100, Rank: 3})
		want("with two claims", Claim{Groups: 0b111}, 0b011)
		if sum := r.Sum("q"); sum != (Claim{Groups: 0b1111}) {
			t.Errorf("the sum is %+v", sum)
		}

		r.Set("q", "A", Claim{Groups: 0b001, Rank: 1})
		r.Withdraw("q", "A", older)
		r.WithdrawAll("B")
		time.Sleep(499 * time.Millisecond)
		want("while claims linger", Claim{Groups: 0b111}, 0b011)
		time.Sleep(time.Millisecond)
		want("afterwards", Claim{Groups: 0b001}, 0b001)
		if address := <-released; address != "q" {
			t.Errorf("%q was released", address)
		}

		stop := r.Watch(func(address string) { changed = append(changed, address) })
		r.WithdrawAll("A")
		stop()
		r.WithdrawAll(Self)
		time.Sleep(time.Second)
		if !slices.Equal(changed, []string{"q", "q"}) || !r.IsEmpty() {
			t.Errorf("the watcher has seen %q, and the register is empty: %t", changed, r.IsEmpty())
		}
	})
}
