package ondemand

import "testing"

// Each state is reached from unused, and leads back there: no target stays for ever.
func TestStatesLeadBackToUnused(t *testing.T) {
	reach := func(from state) map[state]bool {
		seen := map[state]bool{}
		for todo := []state{from}; len(todo) > 0; todo = todo[1:] {
			for _, next := range transitions[todo[0]] {
				if next != never && !seen[next] {
					seen[next], todo = true, append(todo, next)
				}
			}
		}
		return seen
	}
	for s := unused; int(s) < len(transitions); s++ {
		if !reach(unused)[s] || !reach(s)[unused] {
			t.Errorf("state %d is not on a way from unused and back", s)
		}
	}
}

// A link counts towards MaxLinks only by being admitted.
func TestOnlyAdmissionOpensALink(t *testing.T) {
	for from, row := range transitions {
		for e, to := range row {
			if opens := to.linked() && !state(from).linked(); opens != (event(e) == admitted && to != never) {
				t.Errorf("event %d in state %d leads to state %d", e, from, to)
			}
		}
	}
}
