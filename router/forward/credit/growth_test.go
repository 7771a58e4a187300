package credit

import (
	"math"
	"math/rand/v2"
	"testing"

	"sluice/tests/harness/slow"
)

// star returns the connections of n routers around the first.
func star(n int) (edges [][2]int) {
	for i := 1; i < n; i++ {
		edges = append(edges, [2]int{0, i})
	}
	return edges
}

// The records that a message causes do not grow with the routers that have receivers.
func TestRecordsFollowMessages(t *testing.T) {
	for _, c := range []struct {
		name  string
		every int64
		limit int // records for 100 messages
	}{
		{"lone messages", 30 * ms, 0},
		{"a steady flow", ms, 150},
	} {
		for _, n := range []int{4, 40} {
			x := &sender{window: 4, every: c.every}
			mesh := scenario{edges: star(n), senders: []*sender{x}}
			for i := 1; i < n; i++ {
				mesh.receivers = append(mesh.receivers, &receiver{at: i, credit: 10, service: ms / 10})
			}
			s := mesh.start(near)
			s.run(300*c.every + c.every/2)
			within(t, c.name+": messages done", s.done, 299, 301)
			within(t, c.name+": records", s.records, 0, 3*c.limit)
			within(t, c.name+": engaged ledgers", len(s.nodes[0].demand.ledgers.engaged), 0, 2*fewLedgers)
		}
	}
}

// Workers with much credit at many routers share work, although few routers are asked at first.
func TestManyRoutersShareWork(t *testing.T) {
	mesh := scenario{edges: star(13), senders: []*sender{{window: 1000, every: ms}}}
	for i := 1; i <= 12; i++ {
		mesh.receivers = append(mesh.receivers, &receiver{at: i, credit: 100, service: 10 * ms})
	}
	s := mesh.start(near)
	s.run(2000 * ms)
	within(t, "jobs done", s.done, 1950, 2000)
	within(t, "longest wait in ms", int(mesh.senders[0].worst/ms), 0, 60)
}

// A message that nobody takes is offered to every router in turn, also to those that have never given credit, and
// ever more slowly.
func TestAllRoutersAreAskedInTurn(t *testing.T) {
	const routers, start = 100, 1000 * ms
	var d Demand
	told := make(map[*Router]int64)
	for i := range routers {
		r := new(Router)
		if g := d.Add(start, r, 1, noLoad{}); i < routers/2 {
			g.gave = start
		}
	}
	records, now := 0, start+1
	d.Waits(now, 1, 4, math.MaxUint32)
	for ; now < start+60_000*ms; now = d.Next() {
		d.Tick(now)
		var answers []func()
		d.Tell(now, func(r *Router, n Need) {
			if records++; n.Waiting > 0 {
				told[r] = now
			}
			answers = append(answers, func() { d.Grant(now, r, Grant{Ledger: 1, Serial: n.Serial}) })
		})
		for _, answer := range answers {
			answer()
		}
		d.Waits(now, 1, 4, math.MaxUint32)
		if now == start+1 {
			within(t, "routers that are asked first", records, 2, 2)
		}
		if now > start+100*ms && len(told) < routers {
			t.Fatalf("%d of %d routers have been asked", len(told), routers)
		}
	}
	for _, at := range told {
		within(t, "ms since a router was asked", int((now-at)/ms), 0, 2500)
	}
	within(t, "records in a minute", records, 0, 30_000)
}

// In large meshes too nothing waits beside free credit, if most receivers stop and records are lost.
func TestNothingWaitsInLargeMeshes(t *testing.T) {
	slow.Test(t)
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 4))
		n := 20 + r.IntN(20)
		s := newNetwork(n, star(n), ms, seed)
		s.lost, s.late = 10*int(seed%2), 10*int(seed%3)
		s.addReceiver(&receiver{at: n - 1, credit: 2, service: 5 * ms})
		for i := 1; i < n-1; i++ {
			s.addReceiver(&receiver{at: i, credit: 1, service: ms, stopAfter: 1 + r.IntN(3)})
		}
		for range 12 {
			s.addSender(&sender{at: r.IntN(n), window: 30, jobs: 30})
		}
		s.run(20_000 * ms)
		if wrong := s.stuck(); wrong != "" {
			t.Errorf("seed %d: %s", seed, wrong)
		}
	}
}
