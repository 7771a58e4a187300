package credit

import (
	"fmt"
	"math"
	"testing"
)

// A borrower is a router with messages that has asked one of many others for credit.
type borrower struct {
	Demand
	now int64
	g   *LedgerThere
}

func newBorrower() *borrower {
	b := &borrower{now: ms}
	for cost := range uint32(mostAsked + 4) {
		g := b.Add(b.now, new(Router), 1+cost, new(load))
		if cost == 0 {
			b.g = g
		}
	}
	b.width = mostAsked // so that the next to be asked replace the first
	b.wait(1)
	b.tell()
	b.hear(Grant{}) // the ledger has a number
	return b
}

func (b *borrower) wait(n int)   { b.Waits(b.now, n, 4, math.MaxUint32) }
func (b *borrower) tell()        { b.Tell(b.now, func(*Router, Need) {}) }
func (b *borrower) hear(g Grant) { g.Ledger, g.Serial = 1, b.g.serial; b.Grant(b.now, b.g.router, g) }

// later lets time pass.
func (b *borrower) later(d int64) {
	b.now += d
	b.Tick(b.now)
}

// What brings a ledger into a state.
var (
	newsWays = map[news]func(*borrower){
		quiet:     func(*borrower) {},
		doubtful:  func(b *borrower) { b.wait(10) },
		due:       func(b *borrower) { b.later(leastPatience) },
		returning: func(b *borrower) { b.hear(Grant{Back: true}) },
	}
	standingWays = map[standing]func(*borrower){
		serving:  func(*borrower) {},
		relieved: func(b *borrower) { b.later(5 * ms) },
		away:     func(b *borrower) { b.Remove(b.now, b.g, true) },
	}
)

// What makes an event happen.
var thereCauses = [...]func(*borrower){
	outdated:   func(b *borrower) { b.wait(10) },
	sufficient: func(b *borrower) { b.wait(1); b.tell() },
	unanswered: func(b *borrower) { b.later(leastPatience) },
	recalled:   func(b *borrower) { b.hear(Grant{Back: true}) },
	refunded:   func(b *borrower) { b.Return(b.g) },
	replaced:   func(b *borrower) { b.later(5 * ms) },
	emptied:    func(b *borrower) { b.Remove(b.now, b.g, true) },
	lost:       func(b *borrower) { b.Remove(b.now, b.g, false) },
	told:       func(b *borrower) { b.tell() },
}

// Each cell of the tables of a ledger at another router can happen, and does.
func TestStatesThere(t *testing.T) {
	for e, cause := range thereCauses {
		walk(t, fmt.Sprint("news, event ", e), newsAfter[e][:], newBorrower, newsWays, cause, func(b *borrower) news { return b.g.news })
		walk(t, fmt.Sprint("standing, event ", e), standingAfter[e][:], newBorrower, standingWays, cause, func(b *borrower) standing { return b.g.standing })
	}
}

// walk has an event happen in each state for which the row of a table has one that follows,
// and looks whether it does. Ways lead from the beginning to each state.
func walk[L any, S ~uint8](t *testing.T, row string, after []S, begin func() L, ways map[S]func(L), cause func(L), state func(L) S) {
	t.Helper()
	for s, next := range after {
		if next == 0 {
			continue
		}
		l := begin()
		ways[S(s)](l)
		wantState(t, "before", state(l), S(s))
		cause(l)
		wantState(t, fmt.Sprintf("%s, state %d", row, s), state(l), next)
	}
}

func wantState[S comparable](t *testing.T, what string, got, want S) {
	t.Helper()
	if got != want {
		t.Errorf("%s: state %v, want %v", what, got, want)
	}
}

// A router that has no receivers any more takes its credit back. Its word counts if it has heard
// all that there is to say.
func TestRefused(t *testing.T) {
	b := newBorrower()
	b.hear(Grant{Granted: 5})
	if b.Refused(b.g.router, b.g.serial-1) || b.g.Credit() != 5 {
		t.Error("an old word counts")
	}
	if !b.Refused(b.g.router, b.g.serial) || b.g.Credit() != 0 || b.g.repeat.runs() {
		t.Error("the last word does not count")
	}

	l := newLender()
	l.Deserted()
	var said []Grant
	l.Tell(func(_ *Router, g Grant) { said = append(said, g) })
	if len(said) != 1 || said[0] != (Grant{Serial: l.a.serial}) || l.a.out() != 0 {
		t.Errorf("a router with credit is told %+v", said)
	}
	if l.Deserted(); l.Speaks() {
		t.Error("it is told again")
	}
}

// A router with receivers need not remember one whose only message has been taken. What
// it has granted it has to remember until that has come back.
func TestLenderForgets(t *testing.T) {
	l := newLender()
	l.Waits(l.r, -1)
	l.Took(l.now, l.r, 1)
	l.later(100 * remembered)
	if l.Idle(l.now) {
		t.Error("credit is forgotten that the other router has")
	}
	l.Need(l.now, l.r, Need{Ledger: l.a.number, Serial: 9, Granted: l.a.granted, Returned: l.a.granted})
	l.later(leastPatience)
	l.tell()
	for _, c := range []struct {
		after int64
		idle  bool
	}{{remembered / 2, false}, {remembered, true}} {
		if l.later(c.after); l.Idle(l.now) != c.idle {
			t.Errorf("%d s after the last word: idle %t", c.after/1000/ms, !c.idle)
		}
	}

	var trusting Supply // it has heard nothing but a message without credit
	trusting.Arrived(ms, l.r, 1, false, 100)
	if !trusting.Idle(ms) {
		t.Error("a ledger without a number is remembered")
	}

	var unaware Supply // the receiver of a message that needed no ledger has left
	unaware.Waits(l.r, 1)
	if _, guests := unaware.Granted(); guests != 1 || unaware.Idle(ms) {
		t.Errorf("a message that waits counts as %d, or is forgotten", guests)
	}
}

// A lender is a router with receivers, one message of another router, and credit for
// more.
type lender struct {
	Supply
	now int64
	r   *Router
	a   *ledgerHere
}

func newLender() *lender {
	l := &lender{now: ms, r: new(Router)}
	l.need(2)
	l.Arrived(l.now, l.r, 1, false, 100)
	l.Waits(l.r, 1)
	l.a = l.find(l.r)
	l.grant(1)
	l.tell()
	return l
}

func (l *lender) need(n uint32) {
	need := Need{Waiting: n}
	if l.a != nil {
		need.Ledger, need.Granted, need.Serial = l.a.number, l.a.granted, l.a.serial+1
	}
	l.Need(l.now, l.r, need)
}

// grant has free credit at the receivers beside what is granted and waits already.
func (l *lender) grant(free int) { l.Grant(l.now, l.out+l.guests+free, Claim{}) }
func (l *lender) tell()          { l.Tell(func(*Router, Grant) {}) }

func (l *lender) later(d int64) {
	l.now += d
	l.Tick(l.now)
}

var (
	presenceWays = map[presence]func(*lender){
		present: func(*lender) {},
		silent:  func(l *lender) { l.later(leastPatience) },
		gone:    func(l *lender) { l.Gone(l.r) },
	}
	replyWays = map[reply]func(*lender){
		noReply:    func(*lender) {},
		replySoon:  func(l *lender) { l.need(5) },
		replyAtEnd: func(l *lender) { l.need(5); l.grant(5) },
	}
	hereCauses = [...]func(*lender){
		arrived:     func(l *lender) { l.Arrived(l.now, l.r, 1, true, 100) },
		needed:      func(l *lender) { l.need(5) },
		overdue:     func(l *lender) { l.later(leastPatience) },
		answerable:  func(l *lender) { l.later(leastPatience) },
		answered:    func(l *lender) { l.tell() },
		unreachable: func(l *lender) { l.Gone(l.r) },
	}
)

// Likewise of a ledger that another router has here.
func TestStatesHere(t *testing.T) {
	for e, cause := range hereCauses {
		walk(t, fmt.Sprint("presence, event ", e), presenceAfter[e][:], newLender, presenceWays, cause, func(l *lender) presence { return l.a.presence })
		walk(t, fmt.Sprint("reply, event ", e), replyAfter[e][:], newLender, replyWays, cause, func(l *lender) reply { return l.a.reply })
	}
}
