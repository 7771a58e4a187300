package totalorder

import "testing"

func enter(at *Turnstile[struct{}], id uint64) *Ticket[struct{}] {
	k := &Ticket[struct{}]{ID: id}
	at.Enter(k)
	return k
}

func wantDue(t *testing.T, why string, at *Turnstile[struct{}], want *Ticket[struct{}]) {
	t.Helper()
	if got := at.Due(); got != want {
		t.Errorf("%s: %+v is due, want %+v", why, got, want)
	}
}

func wantBid(t *testing.T, why string, at *Turnstile[struct{}], k *Ticket[struct{}], want uint64) {
	t.Helper()
	if got := at.Bid(k); got != want {
		t.Errorf("%s: the bid is %d, want %d", why, got, want)
	}
}

func TestTurnstile_PassesByNumberAndID(t *testing.T) {
	at := new(Turnstile[struct{}])
	wantDue(t, "empty", at, nil)
	enter(at, 1) // never bids, and is in nobody's way
	a, b, c := enter(at, 4), enter(at, 3), enter(at, 2)
	wantBid(t, "first", at, a, 1)
	wantBid(t, "second", at, b, 2)
	wantBid(t, "repeated", at, a, 1)
	at.Commit(b, 5)
	wantDue(t, "a lower bid is open", at, nil)
	wantBid(t, "after a commit", at, c, 6)
	at.Commit(a, 5)
	wantDue(t, "equal numbers", at, b)
	if at.Use(b); at.Has(b.ID) || !at.Has(a.ID) {
		t.Error("Has should report only unused tickets")
	}
	at.Commit(b, 5)
	wantDue(t, "the first has passed", at, a)
	at.Commit(c, 6)
	at.Leave(a)
	wantDue(t, "the second has ended", at, c)
}

func TestTurnstile_ClockReset(t *testing.T) {
	at := new(Turnstile[struct{}])
	passed, ended, waiting := enter(at, 1), enter(at, 2), enter(at, 3)
	at.Bid(passed)
	at.Commit(passed, MaxNumber-2)
	at.Use(passed)
	at.Bid(ended)
	at.Leave(ended)
	later := enter(at, 4)
	wantBid(t, "a stream that has passed is incomplete", at, later, MaxNumber)
	at.Leave(passed)
	at.Leave(later)
	at.Commit(later, MaxNumber) // too late to count
	wantBid(t, "no numbered stream is left", at, waiting, 1)
}

// A kept ticket stops later streams, but not its own when that comes back.
func TestTurnstileKeepsPlace(t *testing.T) {
	var at Turnstile[string]
	enter := func(id, number uint64) *Ticket[string] {
		k := &Ticket[string]{ID: id}
		at.Enter(k)
		at.Commit(k, number)
		return k
	}
	old, later := enter(7, 1), enter(8, 2)
	if at.Keep(old); at.Due() != nil || at.Has(7) {
		t.Fatalf("%v is due, and the stream that has left is here: %v", at.Due(), at.Has(7))
	}
	back := enter(7, 1)
	if at.Due() != back {
		t.Fatalf("%v is due, want the stream that has come back", at.Due())
	}
	at.Use(back)
	if at.Leave(old); at.Due() != later {
		t.Fatalf("%v is due, want the later stream", at.Due())
	}
}
