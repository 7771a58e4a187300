package credit

import "testing"

// A receiver with a credit of 2 takes a message each millisecond, and the other router is 10 ms away.
func TestSupply_Grants(t *testing.T) {
	for name, c := range map[string]struct {
		need  Need
		claim Claim
		want  int
	}{
		"a trip and a half ahead":      {Need{Waiting: 100}, Claim{}, 17},
		"no more than waits":           {Need{Waiting: 5}, Claim{}, 5},
		"nothing ahead to a broker":    {Need{Waiting: 100, Stored: true}, Claim{}, 2},
		"nothing before an urgent one": {Need{Waiting: 100, Priority: 4}, Claim{Waits: true, Priority: 5, Turn: 50}, 0},
		"all before a less urgent one": {Need{Waiting: 100, Priority: 4}, Claim{Waits: true, Priority: 3}, 17},
		"until it is the other's turn": {Need{Waiting: 100, Priority: 4}, Claim{Waits: true, Priority: 4, Turn: 3}, 4},
	} {
		s, r := new(Supply), new(Router)
		r.Measured(10 * ms)
		s.Need(ms, r, c.need)
		s.Refresh(ms, 1/float64(ms))
		s.Grant(ms, 2, c.claim)
		if got, _ := s.Granted(); got != c.want {
			t.Errorf("%s: %d are granted, want %d", name, got, c.want)
		}
	}
}

// Messages that were sent on the credit of an earlier ledger count in the present one, which the router cannot know.
func TestSupply_RecoversFromTotalsThatDisagree(t *testing.T) {
	s, r := new(Supply), new(Router)
	s.Need(1, r, Need{Serial: 1, Waiting: 5})
	s.Grant(1, 5, Claim{})
	s.Arrived(1, r, 3, true, 100)
	a := s.find(r)
	ledger := a.number
	s.Need(1, r, Need{Ledger: ledger, Serial: 2, Granted: 5, Returned: 5, Waiting: 100})
	for range 3 {
		s.Grant(1, 5, Claim{})
	}
	if a.granted != 10 {
		t.Errorf("%d more are granted for a credit of 5", a.granted-5)
	}
	s.Need(1, r, Need{Ledger: ledger, Serial: 3, Granted: 5, Waiting: 100})
	if a.number == ledger {
		t.Error("the ledger goes on, although the router does not know what it has returned")
	}
}
