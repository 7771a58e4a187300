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
