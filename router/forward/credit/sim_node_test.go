package credit

import (
	"math"
	"slices"

	"sluice/amqp"
)

// A node is a router.
type node struct {
	net       *network
	id        int
	routers   []*Router // the others, as this one sees them
	ledgers   []*LedgerThere
	known     []bool // who has receivers, as this one has heard
	demand    Demand
	supply    Supply
	receivers []*receiver
	own       [10][]*message
	others    [][10][]*message // by origin
	flushing  bool
	ticking   int64
	under     []load // messages on their way to each router
}

// credit tells what a receiver asks for.
func (r *node) credit(c *receiver) {
	before := c.limit
	c.limit = c.bound + amqp.SequenceNo(c.credit-len(c.queue))
	if c.busy {
		c.limit--
	}
	c.pace.Credited(r.net.now, c.limit, c.limit.Sub(c.bound))
	r.supply.Credited(r.net.now, c.limit.Sub(before))
}

func (r *node) free() (n int) {
	for _, c := range r.receivers {
		if !c.gone {
			n += int(max(c.limit.Sub(c.bound), 0))
		}
	}
	return n
}

// match gives away what waits, as far as receivers and credit go.
func (r *node) match() {
	r.net.awake(r.id, func() {
		now := r.net.now
		for r.step(now) {
		}
		n, priority := 0, uint8(0)
		for p, l := range r.own {
			if n += len(l); len(l) > 0 {
				priority = uint8(p)
			}
		}
		r.demand.Waits(now, n, priority, math.MaxUint32)
		r.demand.ledgers.check(now)
		r.supply.check()
		r.flush()
		r.tick()
	})
}

func (r *node) step(now int64) bool {
	if r.supply.Stale(now, len(r.receivers)) {
		could := 0.0
		for _, c := range r.receivers {
			if !c.gone {
				could += c.pace.Rate(now)
			}
		}
		r.supply.Refresh(now, could)
	}
	free := r.free()
	var best *[]*message
	var origin = -1
	claim := Claim{}
	consider := func(o int, lanes *[10][]*message, turn int64) {
		for p := len(lanes) - 1; p >= 0; p-- {
			if len(lanes[p]) == 0 {
				continue
			}
			if !claim.Waits || uint8(p) > claim.Priority || uint8(p) == claim.Priority && turn < claim.Turn {
				best, origin, claim = &lanes[p], o, Claim{true, uint8(p), turn}
			}
			return
		}
	}
	if free > r.supply.Reserved(now, free) {
		consider(r.id, &r.own, r.supply.Turn(nil))
	}
	if free > 0 {
		for o := range r.others {
			consider(o, &r.others[o], r.supply.Turn(r.routers[o]))
		}
	}
	r.supply.Grant(now, free, claim)
	if best != nil {
		m := (*best)[0]
		*best = (*best)[1:]
		r.take(now, origin, m)
		return true
	}
	// What cannot stay here may go elsewhere.
	if r.demand.AwaitsReturn(now) {
		return false
	}
	for p := len(r.own) - 1; p >= 0; p-- {
		if len(r.own[p]) == 0 {
			continue
		}
		m := r.own[p][0]
		to, least := -1, int32(math.MaxInt32)
		for i, g := range r.ledgers {
			if r.known[i] && (g.Credit() > 0 || r.demand.Trusts() && !m.back) && int32(r.under[i])+int32(g.Cost) < least {
				to, least = i, int32(r.under[i])+int32(g.Cost)
			}
		}
		if to < 0 {
			return false
		}
		r.own[p] = r.own[p][1:]
		r.pass(to, m)
		return true
	}
	return false
}

// take gives a message to the receiver that has least.
func (r *node) take(now int64, origin int, m *message) {
	var to *receiver
	for _, c := range r.receivers {
		if !c.gone && c.limit.Sub(c.bound) > 0 && (to == nil || len(c.queue) < len(to.queue)) {
			to = c
		}
	}
	to.pace.Sent(now, to.bound)
	to.bound++
	if origin == r.id {
		r.supply.Took(now, nil, 1)
	} else {
		r.supply.Waits(r.routers[origin], -1)
		r.supply.Took(now, r.routers[origin], 1)
	}
	if m.number < to.last[m.from] {
		r.net.overtaken++
	}
	to.last[m.from] = max(to.last[m.from], m.number)
	to.queue = append(to.queue, m)
	r.work(to)
}

func (r *node) work(c *receiver) {
	if c.busy || len(c.queue) == 0 || c.stopAfter > 0 && c.done >= c.stopAfter {
		return
	}
	s := r.net
	m := c.queue[0]
	c.busy, c.queue = true, c.queue[1:]
	x := m.from
	s.done++
	x.done++
	x.wait, x.worst = x.wait+s.now-m.born, max(x.worst, s.now-m.born)
	s.after(c.service, func() {
		c.busy = false
		c.done++
		r.credit(c)
		r.outcome(m)
		r.match()
		r.work(c)
	})
}

// outcome tells the sender's router that a message is done.
func (r *node) outcome(m *message) {
	s := r.net
	home := s.nodes[m.from.at]
	s.send(r.id, home.id, func() {
		if home != r {
			home.under[r.id]--
		}
		m.from.open--
		if m.from.every == 0 {
			s.feed(m.from)
		}
		home.match()
	})
}

// pass sends a message to another router.
func (r *node) pass(to int, m *message) {
	s := r.net
	m.credit = r.ledgers[to].Use(1)
	r.under[to]++
	r.demand.Sends(s.now, 1)
	m.legs++
	s.send(r.id, to, func() { s.nodes[to].arrive(m) })
}

// arrive takes a message of another router.
func (r *node) arrive(m *message) {
	s := r.net
	o := m.from.at
	m.here = s.now
	r.others[o][m.priority] = append(r.others[o][m.priority], m)
	r.supply.Arrived(s.now, r.routers[o], 1, m.credit, 100)
	r.supply.Waits(r.routers[o], 1)
	if !slices.ContainsFunc(r.receivers, func(c *receiver) bool { return !c.gone }) {
		r.giveBack(m)
		return
	}
	r.match()
	held := 0
	for i := range r.others {
		for _, l := range r.others[i] {
			held += len(l)
		}
	}
	s.held = max(s.held, held)
	if !m.credit && r.supply.Full(s.now, r.free()) && slices.Contains(r.known, true) {
		r.giveBack(m)
		return
	}
	leg, wait := m.legs, Patience(r.routers[o])
	var look func()
	look = func() {
		if m.legs != leg || !slices.Contains(r.others[o][m.priority], m) {
			return
		}
		if s.now-r.supply.Taken() < wait {
			s.after(wait, look)
			return
		}
		r.giveBack(m)
	}
	s.after(wait, look)
}

// giveBack returns a message to its router, unless a receiver has it.
func (r *node) giveBack(m *message) {
	s := r.net
	l := &r.others[m.from.at][m.priority]
	i := slices.Index(*l, m)
	if i < 0 {
		return
	}
	*l = slices.Delete(slices.Clone(*l), i, i+1)
	r.supply.Waits(r.routers[m.from.at], -1)
	r.supply.GaveBack(r.routers[m.from.at])
	home := s.nodes[m.from.at]
	s.moved++
	m.legs++
	s.send(r.id, home.id, func() {
		home.under[r.id]--
		m.back = true
		q := home.own[m.priority]
		k := 0
		for k < len(q) && (q[k].born < m.born || q[k].born == m.born && q[k].number < m.number) {
			k++
		}
		home.own[m.priority] = slices.Insert(slices.Clone(q), k, m)
		home.match()
	})
	r.match()
}

// flush sends records, after a moment for more.
func (r *node) flush() {
	if r.flushing || !r.demand.Speaks() && !r.supply.Speaks() {
		return
	}
	r.flushing = true
	s := r.net
	s.after(s.pause(), func() {
		s.awake(r.id, func() {
			r.flushing = false
			r.demand.Tell(s.now, func(to *Router, n Need) {
				i := slices.Index(r.routers, to)
				s.record(r.id, i, func() {
					s.nodes[i].supply.Need(s.now, s.nodes[i].routers[r.id], n)
					s.nodes[i].match()
				})
			})
			r.supply.Tell(func(to *Router, g Grant) {
				i := slices.Index(r.routers, to)
				s.record(r.id, i, func() {
					s.nodes[i].demand.Grant(s.now, s.nodes[i].routers[r.id], g)
					s.nodes[i].match()
				})
			})
			r.flush()
			r.tick()
		})
	})
}

// tick has Tick called when it is due.
func (r *node) tick() {
	at := Sooner(r.demand.Next(), r.supply.Next())
	if at == 0 || r.ticking != 0 && r.ticking <= at {
		return
	}
	r.ticking = at
	s := r.net
	s.at(at, func() {
		if r.ticking != at {
			return
		}
		r.ticking = 0
		s.awake(r.id, func() {
			r.demand.Tick(s.now)
			r.supply.Tick(s.now)
			r.match()
		})
	})
}
