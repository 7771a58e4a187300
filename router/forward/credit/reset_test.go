package credit

import (
	"testing"
	"time"
)

// Serial numbers begin at the clock's microseconds, and wrap every 72 minutes.
func TestSupply_GrantsAgainAfterResetAtAnyTime(t *testing.T) {
	const now = int64(time.Hour)
	for serial := uint32(1); serial < 7<<29; serial += 1 << 29 {
		for _, forgets := range []bool{false, true} {
			var s Supply
			var last Grant
			r := new(Router)
			tell := func() { s.Tell(func(_ *Router, g Grant) { last = g }) }
			s.Need(now, r, Need{Serial: serial, Waiting: 5})
			s.ResetWindow()
			tell()

			next := Need{Ledger: last.Ledger, Serial: serial + 1, Waiting: 5}
			if forgets { // it has heard of the gap, and its old ledger has lasted for most of an hour
				next.Ledger, next.Serial = 0, serial+3<<30
			}
			s.Need(now, r, next)
			s.Grant(now, 5, Claim{})
			tell()
			if last.Granted != 5 {
				t.Errorf("serial %#x, forgets %t: granted %d, want 5", serial, forgets, last.Granted)
			}
		}
	}
}

func TestSupply_OrdersOnlyTheNeedsOfOneLedger(t *testing.T) {
	for _, last := range []uint32{0, 1<<31 - 1, 1 << 31, 1<<32 - 1} {
		for _, c := range []struct {
			what     string
			distance []int32 // from the last serial, of Needs for 7 messages
			wanted   int
			renewed  bool
		}{
			{"the next", []int32{1}, 7, false},
			{"one after a loss", []int32{900}, 7, false},
			{"a late one", []int32{-1}, 5, false},
			{"late ones among others", []int32{-2, 1, -1}, 7, false},
			{"two late ones in a row", []int32{-500, -499}, 7, true},
			{"one far behind", []int32{-1 << 30}, 7, true},
			{"one far ahead", []int32{1 << 30}, 7, true},
		} {
			s, r := new(Supply), new(Router)
			s.Need(1, r, Need{Serial: last - 1, Waiting: 5})
			ledger := s.find(r).number
			s.Need(1, r, Need{Ledger: ledger, Serial: last, Waiting: 5})
			for _, d := range c.distance {
				s.Need(1, r, Need{Ledger: ledger, Serial: last + uint32(d), Waiting: 7})
			}
			if renewed := s.find(r).number != ledger; s.Wanted() != c.wanted || renewed != c.renewed {
				t.Errorf("after %#x, %+v: %d are wanted, renewed %t", last, c, s.Wanted(), renewed)
			}
		}
	}
}

func TestSupply_IgnoresTheTotalsOfAForgottenLedger(t *testing.T) {
	s, r := new(Supply), new(Router)
	s.Need(1, r, Need{Ledger: 99, Serial: 7, Granted: 1000, Used: 1000, Waiting: 5})
	if number := s.find(r).number; s.Wanted() != 5 || number <= 99 {
		t.Errorf("%d messages are wanted in ledger %d, want 5 in a later one than 99", s.Wanted(), number)
	}
}

func TestDemand_TakesOnlyItsOwnGrants(t *testing.T) {
	for _, foreign := range []uint32{1, 1 << 30, 3 << 30, 1<<32 - 1} {
		d, r := new(Demand), new(Router)
		g := d.Add(1, r, 1, noLoad{})
		d.Waits(1, 50, 0, 1)
		d.Tell(1, func(*Router, Need) {})
		d.Grant(1, r, Grant{Ledger: 8, Serial: g.serial + foreign, Granted: 30})
		d.Grant(1, r, Grant{Ledger: 7, Serial: g.serial, Granted: 5})
		d.Grant(1, r, Grant{Ledger: 7, Serial: g.serial, Granted: 3}) // overtaken
		d.Grant(1, r, Grant{Ledger: 6, Serial: g.serial, Granted: 40})
		if g.Credit() != 5 {
			t.Errorf("beside a serial %#x further on, the credit is %d, want 5", foreign, g.Credit())
		}
	}
}
