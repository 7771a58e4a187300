package credit

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"sluice/tests/harness/slow"
)

// random returns a random mesh with senders that come to an end, at least one
// receiver that goes on, and others that are slow, stop, or come and go.
func random(seed uint64) (s *network, senders []*sender, receivers []*receiver) {
	r := rand.New(rand.NewPCG(seed, 2))
	n := 2 + r.IntN(5)
	var edges [][2]int
	for i := 1; i < n; i++ {
		edges = append(edges, [2]int{r.IntN(i), i})
	}
	for range r.IntN(4) {
		if a, b := r.IntN(n), r.IntN(n); a != b {
			edges = append(edges, [2]int{a, b})
		}
	}
	s = newNetwork(n, edges, []int64{ms / 10, ms, 20 * ms}[r.IntN(3)], seed)
	for range 1 + r.IntN(4) {
		senders = append(senders, &sender{at: r.IntN(n), window: 1 + r.IntN(300), jobs: 1 + r.IntN(300), priority: uint8(r.IntN(2))})
	}
	receivers = append(receivers, &receiver{at: r.IntN(n), credit: 1 + r.IntN(20), service: ms + r.Int64N(10*ms)})
	for range r.IntN(6) {
		c := &receiver{at: r.IntN(n), credit: []int{1, 10, 100}[r.IntN(3)], service: []int64{ms / 100, ms, 30 * ms, 1000 * ms}[r.IntN(4)]}
		switch r.IntN(4) {
		case 0:
			c.stopAfter = 1 + r.IntN(30)
		case 1:
			c.flaps = 250 * ms
		}
		receivers = append(receivers, c)
	}
	for _, c := range receivers {
		s.addReceiver(c)
	}
	for _, x := range senders {
		s.addSender(x)
	}
	return s, senders, receivers
}

// stuck says what is wrong when nothing more should happen.
func (s *network) stuck() string {
	waiting, free, open := 0, 0, 0
	for _, r := range s.nodes {
		free += r.free()
		for p := range r.own {
			waiting += len(r.own[p])
			for o := range r.others {
				waiting += len(r.others[o][p])
			}
		}
		for _, n := range r.under {
			open += int(n)
		}
	}
	if waiting > 0 && free > 0 {
		return fmt.Sprintf("%d messages wait beside a credit of %d; %d are on their way", waiting, free, open)
	}
	return ""
}

// networks is how many are tried with each kind of loss.
const networks = 60

// In the end nothing waits beside free credit, whatever becomes of the records.
func TestNothingWaitsBesideFreeCredit(t *testing.T) {
	slow.Test(t)
	for _, c := range []struct{ lost, twice, late int }{{}, {lost: 10}, {twice: 20, late: 20}, {lost: 20, twice: 10, late: 10}} {
		bad := 0
		for seed := range uint64(networks) {
			s, _, _ := random(seed)
			s.lost, s.twice, s.late = c.lost, c.twice, c.late
			s.run(300_000 * ms)
			if wrong := s.stuck(); wrong != "" {
				if bad++; bad < 5 {
					t.Errorf("%+v, seed %d: %s", c, seed, wrong)
				}
			}
		}
		if bad > 0 {
			t.Errorf("%+v: %d of %d networks", c, bad, networks)
		}
	}
}
