package totalorder

import (
	"fmt"
	"slices"
	"testing"
)

// A recorder is a Router that notes what it is asked to do.
type recorder struct {
	parts Parts[string]
	bid   uint64
	calls []string
}

var verbNames = map[Verb]string{Here: "HERE", Ask: "ASK", Bid: "BID", Go: "GO"}

func (r *recorder) note(format string, args ...any) {
	r.calls = append(r.calls, fmt.Sprintf(format, args...))
}

func (r *recorder) Survey() Parts[string]   { return r.parts }
func (r *recorder) Bid() uint64             { return r.bid }
func (r *recorder) Commit(number uint64)    { r.note("commit %d", number) }
func (r *recorder) Up(g Signal)             { r.Down("up", g) }
func (r *recorder) Down(k string, g Signal) { r.note("%s %s %d", k, verbNames[g.Verb], g.Number) }
func (r *recorder) Abort()                  { r.note("abort") }

func (r *recorder) Cut(k string) {
	r.note("cut %s", k)
	r.parts.Next = slices.DeleteFunc(r.parts.Next, func(o string) bool { return o == k })
}

// want checks the calls since the last check, in any order.
func (r *recorder) want(t *testing.T, want ...string) {
	t.Helper()
	if slices.Sort(r.calls); !slices.Equal(r.calls, slices.Sorted(slices.Values(want))) {
		t.Errorf("the calls are %q, want %q", r.calls, want)
	}
	r.calls = nil
}

const testID = 7

func signal(v Verb, number uint64) Signal { return Signal{ID: testID, Verb: v, Number: number} }

// streamIn returns a stream in a state, at a router that bids 3 and lies between the root and router "a".
func streamIn(t *testing.T, state State) (*Stream[string], *recorder) {
	t.Helper()
	r := &recorder{parts: Parts[string]{Next: []string{"a"}}, bid: 3}
	s := NewStream[string](r, testID, false)
	for _, step := range []func(){
		func() { s.FromNext("a", signal(Here, 0), 0) },
		func() { s.FromPrevious(signal(Ask, 0), 0) },
		func() { s.FromNext("a", signal(Bid, 5), 0) },
		func() { s.FromPrevious(signal(Go, 9), 0) },
		s.End,
	}[:state-Placing] {
		step()
	}
	if r.calls = nil; s.State() != state {
		t.Fatalf("the state is %d, want %d", s.State(), state)
	}
	return s, r
}

// Every input in every state. What is not listed changes nothing.
func TestStateTable(t *testing.T) {
	type result struct {
		state State
		calls []string
	}
	to := func(state State, calls ...string) result { return result{state, calls} }
	fromNext := func(g Signal) func(*Stream[string]) { return func(s *Stream[string]) { s.FromNext("a", g, 0) } }
	fromPrevious := func(g Signal) func(*Stream[string]) { return func(s *Stream[string]) { s.FromPrevious(g, 0) } }
	for _, c := range []struct {
		name  string
		input func(*Stream[string])
		want  map[State]result
	}{
		{"HERE", fromNext(signal(Here, 0)), map[State]result{
			Placing: to(Placed, "up HERE 0"), Bidding: to(Bidding, "a ASK 0"), Offered: to(Offered, "a ASK 0"),
			Numbered: to(Numbered, "a ASK 0"), Ended: to(Ended, "a ASK 0"),
		}},
		{"ASK", fromPrevious(signal(Ask, 2)), map[State]result{Placed: to(Bidding, "a ASK 3")}},
		{"BID", fromNext(signal(Bid, 5)), map[State]result{
			Placing: to(Placing, "a GO 5"), Placed: to(Placed, "a GO 5"), Bidding: to(Offered, "up BID 5"), Offered: to(Offered, "a GO 5"),
			Numbered: to(Numbered, "a GO 9"), Ended: to(Ended, "a GO 9"),
		}},
		{"high BID", fromNext(signal(Bid, 12)), map[State]result{
			Placing: to(Placing, "a GO 12"), Placed: to(Placed, "a GO 12"), Bidding: to(Offered, "up BID 12"), Offered: to(Offered, "a GO 12"),
			Numbered: to(Numbered, "a GO 9"), Ended: to(Ended, "a GO 9"),
		}},
		{"GO", fromPrevious(signal(Go, 9)), map[State]result{Offered: to(Numbered, "a GO 9", "commit 9")}},
		{"end", (*Stream[string]).End, map[State]result{
			Placing: to(Ended), Placed: to(Ended, "a ASK 0"), Bidding: to(Ended), Offered: to(Ended, "a GO 5"), Numbered: to(Ended, "a GO 9"),
		}},
		{"review", func(s *Stream[string]) { s.Review(0) }, nil},
		{"ASK for another stream", fromPrevious(Signal{ID: testID + 1, Verb: Ask}), nil},
		{"GO for another stream", fromPrevious(Signal{ID: testID + 1, Verb: Go}), nil},
		{"HERE from upstream", fromPrevious(signal(Here, 0)), nil},
		{"BID from upstream", fromPrevious(signal(Bid, 1)), nil},
		{"ASK from downstream", fromNext(signal(Ask, 0)), nil},
		{"GO from downstream", fromNext(signal(Go, 1)), nil},
		{"unknown verb", fromNext(signal(99, 0)), nil},
	} {
		for state := Placing; state <= Ended; state++ {
			t.Run(fmt.Sprint(c.name, "/", state), func(t *testing.T) {
				s, r := streamIn(t, state)
				want, changes := c.want[state]
				if !changes {
					want.state = state
				}
				if c.input(s); s.State() != want.state {
					t.Errorf("the state is %d, want %d", s.State(), want.state)
				}
				r.want(t, want.calls...)
			})
		}
	}
}

func TestLateBidFits(t *testing.T) {
	for state := Placing; state <= Ended; state++ {
		s, _ := streamIn(t, state)
		if got := s.Fits(signal(Bid, 9)); got != (state == Numbered) {
			t.Errorf("in state %d a bid of its own number fits: %v", state, got)
		}
		if s.Fits(signal(Bid, 10)) || s.Fits(signal(Here, 0)) {
			t.Errorf("in state %d a higher bid, or HERE, fits", state)
		}
	}
}

func TestFirstRound(t *testing.T) {
	for _, c := range []struct {
		name  string
		root  bool
		parts Parts[string]
		want  State
	}{
		{"at its turnstiles", false, Parts[string]{}, Placed},
		{"a part waits", false, Parts[string]{Waiting: true}, Placing},
		{"a next router is silent", true, Parts[string]{Next: []string{"a"}}, Placing},
		{"an outcome tells upstream", false, Parts[string]{Gone: true}, Placing},
		{"a root alone", true, Parts[string]{}, Numbered},
		{"a root without parts", true, Parts[string]{Gone: true}, Numbered},
	} {
		s := NewStream[string](&recorder{parts: c.parts, bid: 1}, testID, c.root)
		if s.Review(0); s.State() != c.want {
			t.Errorf("%s: the state is %d, want %d", c.name, s.State(), c.want)
		}
	}
}

func TestRootTakesHighestBid(t *testing.T) {
	for own, want := range map[uint64]int{1: 6, 8: 8} {
		r := &recorder{parts: Parts[string]{Next: []string{"a", "b"}}, bid: own}
		s := NewStream[string](r, testID, true)
		s.FromNext("a", Signal{ID: testID, Verb: Here, Unordered: true}, 10)
		s.FromPrevious(signal(Ask, 0), 10) // a root has none
		r.want(t)
		s.FromNext("b", signal(Here, 0), 20)
		r.want(t, "a ASK 0", "b ASK 0")
		s.FromNext("a", signal(Bid, 6), 30)
		r.want(t)
		s.FromNext("b", signal(Bid, 4), 50)
		r.want(t, fmt.Sprint("a GO ", want), fmt.Sprint("b GO ", want), fmt.Sprint("commit ", want))
		if s.RoundTrip() != 30 || !s.Unordered() {
			t.Errorf("the round trip is %d and unordered is %t, want 30 and true", s.RoundTrip(), s.Unordered())
		}
	}
}

func TestOverflow(t *testing.T) {
	s, r := streamIn(t, Bidding)
	s.FromNext("a", signal(Bid, MaxNumber), 0)
	s.FromPrevious(signal(Go, MaxNumber), 0)
	r.want(t, fmt.Sprint("up BID ", MaxNumber), fmt.Sprint("a GO ", MaxNumber), fmt.Sprint("commit ", MaxNumber))

	for _, number := range []uint64{MaxNumber + 1, 1<<64 - 1} {
		s, r = streamIn(t, Bidding)
		s.FromNext("a", signal(Bid, number), 0)
		r.want(t, "cut a", "up BID 3")

		s, r = streamIn(t, Offered)
		s.FromPrevious(signal(Go, number), 0)
		r.want(t, "abort")
	}

	// The root's own clock is at the limit.
	r = &recorder{bid: MaxNumber + 1}
	NewStream[string](r, testID, true).Review(0)
	r.want(t, "abort")
}

const (
	testTimeout = 20_000
	testAskedAt = 500
)

// askedAtDepth returns a stream that has passed ASK on to these routers.
func askedAtDepth(depth uint64, next ...string) (*Stream[string], *recorder) {
	r := &recorder{parts: Parts[string]{Next: slices.Clone(next)}, bid: 3}
	s := NewStream[string](r, testID, depth == 0)
	for _, k := range next {
		s.FromNext(k, signal(Here, 0), testAskedAt)
	}
	s.Review(testAskedAt)
	s.FromPrevious(signal(Ask, depth-1), testAskedAt)
	r.calls = nil
	return s, r
}

// deadline returns how long after ASK the stream first acts.
func deadline(t *testing.T, s *Stream[string], r *recorder) int64 {
	t.Helper()
	for waited := int64(0); waited <= testTimeout; waited++ {
		if s.Expire(testAskedAt+waited, testTimeout); len(r.calls) > 0 {
			return waited
		}
	}
	t.Fatal("nothing has happened within the timeout")
	return 0
}

// The router next to a silent one gives up first, and before any other router stops waiting for GO.
func TestExpire(t *testing.T) {
	s, r := askedAtDepth(1)
	previous := deadline(t, s, r)
	r.want(t, "abort")
	for depth := range uint64(maxDepth + 3) {
		s, r := askedAtDepth(depth, "answers", "silent")
		s.FromNext("answers", signal(Bid, 5), testAskedAt)
		got := deadline(t, s, r)
		if depth == 0 {
			r.want(t, "cut silent", "answers GO 5", "commit 5")
		} else {
			r.want(t, "cut silent", "up BID 5")
		}
		sooner := previous-got >= testTimeout/32
		if depth <= maxDepth && !sooner || depth > maxDepth && got != previous || got < testTimeout/4 {
			t.Errorf("the deadline at depth %d is %d, and %d nearer to the root", depth, got, previous)
		}
		previous = got
	}
}

func TestExpire_SeveralSilentRouters(t *testing.T) {
	s, r := askedAtDepth(0, "a", "b", "c")
	s.Expire(testAskedAt+testTimeout, testTimeout)
	r.want(t, "cut a", "cut b", "cut c", "commit 3")
}

// Outside the second round a stream may wait for receivers, which has no deadline.
func TestExpire_OnlyInSecondRound(t *testing.T) {
	for _, state := range []State{Placing, Placed, Numbered, Ended} {
		s, r := streamIn(t, state)
		s.Expire(100*testTimeout, testTimeout)
		r.want(t)
	}
}
