package credit

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"
)

// A model has one Supply, at router 0, and a Demand at each other router. Its receiver gives credit only when the test
// says so, and has no pace, so nothing is granted ahead and the accounts must be exact.
type model struct {
	*network
	t       *testing.T
	supply  *Supply
	sources []*source // the first is the supply's own router
	free    int       // the receiver's credit
	alarm   int64
	exact   bool // no fault has any effect left
}

type source struct {
	id           int
	self, target *Router // this router as the supply sees it, and the other way round
	demand       Demand
	ledger       *LedgerThere

	waiting, inFlight, guests, taken int
}

func newModel(t *testing.T, seed uint64) *model {
	delay := []int64{near, ms, far}[seed%3]
	m := &model{network: newNetwork(4, [][2]int{{0, 1}, {0, 2}, {2, 3}}, delay, seed), t: t, supply: new(Supply)}
	m.now += m.rand.Int64N(int64(1000 * time.Hour))
	m.sources = []*source{{}}
	for id := 1; id < len(m.nodes); id++ {
		s := &source{id: id, self: m.nodes[0].routers[id], target: m.nodes[id].routers[0]}
		m.sources = append(m.sources, s)
		m.openLedger(s, 0)
	}
	return m
}

// openLedger starts the serials wherever the age of the previous ledger could put them.
func (m *model) openLedger(s *source, previous uint32) {
	s.ledger = s.demand.Add(m.now, s.target, 1, noLoad{})
	starts := []uint32{m.rand.Uint32(), previous + 1<<31, previous - 500, previous + 5000, 1<<31 - 3, 1<<32 - 3}
	s.ledger.first = starts[m.rand.IntN(len(starts))]
	s.ledger.serial = s.ledger.first
}

func (m *model) sleep(d time.Duration) {
	m.step()
	m.run(m.now + int64(d))
}

func (m *model) offer(s *source, n int) {
	if s.id == 0 && s.waiting == 0 {
		m.supply.Resume()
	}
	s.waiting += n
}

// step does all that can be done now.
func (m *model) step() {
	m.supply.Tick(m.now)
	m.deliver()
	m.supply.Tell(func(r *Router, g Grant) {
		s := m.sources[slices.IndexFunc(m.sources, func(s *source) bool { return s.self == r })]
		m.record(0, s.id, func() {
			s.demand.Grant(m.now, s.target, g)
			m.step()
		})
	})
	m.supply.check()
	next, promised := m.supply.Next(), 0
	for _, s := range m.sources[1:] {
		m.stepDemand(s)
		next = Sooner(next, s.demand.Next())
		promised += int(s.ledger.Credit()) + s.inFlight + s.guests
	}
	if m.exact && promised > m.free {
		m.t.Fatalf("routers have credit or have sent for %d messages, and the receiver takes %d", promised, m.free)
	}
	if next != 0 && (m.alarm <= m.now || next < m.alarm) {
		m.alarm = next
		m.at(next, m.step)
	}
}

func (m *model) deliver() {
	for _, s := range m.sources[1:] {
		if n := min(s.guests, m.free); n > 0 {
			s.guests, s.taken, m.free = s.guests-n, s.taken+n, m.free-n
			m.supply.Waits(s.self, -n)
			m.supply.Took(m.now, s.self, n)
		}
	}
	own := m.sources[0]
	mayGo := func() bool { return own.waiting > 0 && m.free > m.supply.Reserved(m.now, m.free) }
	for {
		m.supply.Grant(m.now, m.free, Claim{Waits: mayGo(), Turn: m.supply.Turn(nil)})
		if !mayGo() {
			return
		}
		own.waiting, own.taken, m.free = own.waiting-1, own.taken+1, m.free-1
		m.supply.Took(m.now, nil, 1)
	}
}

func (m *model) stepDemand(s *source) {
	for s.waiting > 0 && s.ledger.Use(1) {
		s.waiting--
		s.inFlight++
		s.demand.Sends(m.now, 1)
		lost := m.rand.IntN(100) < m.lost
		m.send(s.id, 0, func() {
			s.inFlight--
			if !lost {
				s.guests++
				m.supply.Arrived(m.now, s.self, 1, true, 100)
				m.supply.Waits(s.self, 1)
			}
			m.step()
		})
	}
	s.demand.Tick(m.now)
	s.demand.Waits(m.now, s.waiting, 0, math.MaxUint32)
	s.demand.Tell(m.now, func(_ *Router, n Need) {
		m.record(s.id, 0, func() {
			m.supply.Need(m.now, s.self, n)
			m.step()
		})
	})
}

// disturb mixes traffic with every way in which one side can forget a ledger.
func (m *model) disturb() {
	s := m.sources[1+m.rand.IntN(len(m.sources)-1)]
	switch m.rand.IntN(12) {
	case 0: // the receiver reattaches, and the address is made anew
		m.supply.ResetWindow()
		m.step()
		m.supply = new(Supply)
		for _, s := range m.sources {
			s.waiting, s.guests = s.waiting+s.guests, 0
		}
	case 1:
		m.supply.ResetWindow()
	case 2:
		m.supply.Gone(s.self)
	case 3, 4:
		s.demand.Remove(m.now, s.ledger, m.rand.IntN(3) > 0)
		m.step()
		m.openLedger(s, s.ledger.serial)
	case 5, 6, 7:
		m.free += m.rand.IntN(10)
	default:
		m.offer(s, m.rand.IntN(10))
	}
	m.sleep(time.Duration(m.rand.Int64N(4 * m.delay << m.rand.IntN(4))))
}

// drain gives exactly the credit that the backlog needs, so a single credit that stays lost leaves a message behind.
func (m *model) drain(within time.Duration) {
	m.t.Helper()
	backlog := 0
	for _, s := range m.sources {
		backlog += s.waiting + s.inFlight + s.guests
	}
	m.offer(m.sources[1], max(m.free-backlog, 0))
	m.free = max(m.free, backlog)
	m.sleep(within)
	for _, s := range m.sources {
		if n := s.waiting + s.guests; n > 0 {
			m.t.Fatalf("%d messages of router %d wait beside a credit of %d: %+v, %+v", n, s.id, m.free, s.ledger, m.supply.find(s.self))
		}
	}
}

func (m *model) checkNothingIsLeft() {
	m.t.Helper()
	m.free = 100
	m.sleep(2 * time.Minute)
	if m.supply.supplySums != (supplySums{}) || !m.supply.Idle(m.now) {
		m.t.Fatalf("the supply is not idle: %+v", m.supply.supplySums)
	}
	for _, s := range m.sources[1:] {
		if !s.demand.Idle(m.now) {
			m.t.Fatalf("the demand of router %d is not idle: %+v", s.id, s.ledger)
		}
	}
	m.free = 0
}

// age adds to the totals of idle ledgers, as that many messages would.
func (m *model) age(messages uint32) {
	for _, s := range m.sources[1:] {
		if a, g := m.supply.find(s.self), s.ledger; a != nil && a.confirmed && a.number == g.number {
			n := messages - g.used
			for _, total := range []*uint32{&a.granted, &a.told, &a.arrived, &a.used, &g.granted, &g.used} {
				*total += n
			}
		}
	}
}

// checkFairness lets one router get far ahead, and then has all compete.
func (m *model) checkFairness() {
	m.t.Helper()
	m.offer(m.sources[m.rand.IntN(len(m.sources))], 60)
	m.drain(time.Second)
	for _, s := range m.sources {
		s.taken = 0
		m.offer(s, 40)
	}
	m.sleep(time.Second)
	for range 20 {
		m.free += len(m.sources)
		m.sleep(time.Duration(6 * m.delay))
	}
	for _, s := range m.sources {
		within(m.t, fmt.Sprint("the share of router ", s.id), s.taken, 18, 22)
	}
}

// Ledgers of any age recover from lost, repeated and overtaken records, and from lost messages. Afterwards no credit is
// missing or left over, and routers take turns.
func TestDemandAgainstSupply(t *testing.T) {
	for seed := range uint64(250) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, seed)
			m.lost, m.twice, m.late = 15*m.rand.IntN(2), 15*m.rand.IntN(2), 30*m.rand.IntN(2)
			for range 80 {
				m.disturb()
			}
			if seed%5 == 0 { // an outage, which must not make the recovery any slower
				m.lost = 100
				m.sleep(5 * time.Minute)
			}
			m.lost, m.twice, m.late = 0, 0, 0
			m.drain(25 * time.Second)
			m.checkNothingIsLeft()

			m.age([]uint32{1<<31 - 10, 1<<32 - 10}[seed%2])
			m.exact = true
			m.checkFairness()
			m.drain(time.Second)
			m.checkNothingIsLeft()
		})
	}
}
