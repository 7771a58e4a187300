package credit

import (
	eventheap "container/heap"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/amqp"
)

// A network is a simulated mesh with one address. Its routers give messages away
// as package forward does, in as few lines as possible; credit is that of this
// package. All times are in nanoseconds.
type network struct {
	now    int64
	events events
	serial int
	delay  int64 // of a link
	dist   [][]int
	nodes  []*node
	rand   *rand.Rand
	// lost, twice and late are how many of 100 records have that fate.
	lost, twice, late int
	frozen            map[int][2]int64 // routers that do nothing from one time to another
	records, moved    int
	done              int
	held              int // most messages that waited at a router that is not theirs
	overtaken         int
}

type event struct {
	at     int64
	serial int
	do     func()
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].serial < e[j].serial
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := len(*e) - 1
	x := (*e)[last]
	(*e)[last] = event{}
	*e = (*e)[:last]
	return x
}

type load uint32

func (l *load) Load() uint32 { return uint32(*l) }

type message struct {
	from     *sender
	priority uint8
	number   int
	born     int64
	here     int64 // when it came to where it is
	credit   bool  // it was sent on credit
	back     bool  // it has come back
	legs     int
}

type sender struct {
	at       int
	priority uint8
	window   int // messages that it may have under way
	jobs     int // 0 for no end
	every    int64
	start    int64

	sent, open, done int
	wait, worst      int64
}

type receiver struct {
	at        int
	credit    int // messages that it has at a time
	service   int64
	stopAfter int
	flaps     int64 // it comes and goes with this period

	pace  Pace
	limit amqp.SequenceNo
	bound amqp.SequenceNo
	queue []*message
	busy  bool
	gone  bool
	done  int
	last  map[*sender]int
}

const ms = int64(time.Millisecond)

func newNetwork(n int, edges [][2]int, delay int64, seed uint64) *network {
	s := &network{now: 1, delay: delay, rand: rand.New(rand.NewPCG(seed, 1))}
	for o := range n {
		d := slices.Repeat([]int{n}, n)
		d[o] = 0
		for range n {
			for _, e := range edges {
				d[e[0]], d[e[1]] = min(d[e[0]], d[e[1]]+1), min(d[e[1]], d[e[0]]+1)
			}
		}
		s.dist = append(s.dist, d)
	}
	for i := range n {
		r := &node{net: s, id: i, routers: make([]*Router, n), ledgers: make([]*LedgerThere, n), known: make([]bool, n), under: make([]load, n), others: make([][10][]*message, n)}
		for j := range n {
			r.routers[j] = &Router{}
			r.routers[j].Measured(2 * (int64(s.dist[i][j])*delay + s.pause()))
		}
		s.nodes = append(s.nodes, r)
	}
	return s
}

// pause is for how long records are collected.
func (s *network) pause() int64 { return min(max(s.delay/8, ms/50), ms) }

func (s *network) at(t int64, f func()) {
	s.serial++
	eventheap.Push(&s.events, event{max(t, s.now), s.serial, f})
}

func (s *network) after(d int64, f func()) { s.at(s.now+d, f) }

func (s *network) run(until int64) {
	for len(s.events) > 0 && s.events[0].at <= until {
		e := eventheap.Pop(&s.events).(event)
		s.now = e.at
		e.do()
	}
	s.now = until
}

// awake calls f when router i is not frozen.
func (s *network) awake(i int, f func()) {
	if z, ok := s.frozen[i]; ok && s.now >= z[0] && s.now < z[1] {
		s.at(z[1]+1, f)
		return
	}
	f()
}

// send brings something from one router to another.
func (s *network) send(from, to int, f func()) {
	s.after(int64(s.dist[from][to])*s.delay, func() { s.awake(to, f) })
}

// record is send for what may get lost.
func (s *network) record(from, to int, f func()) {
	s.records++
	switch x := s.rand.IntN(100); {
	case x < s.lost:
	case x < s.lost+s.twice:
		s.send(from, to, f)
		s.send(from, to, f)
	case x < s.lost+s.twice+s.late:
		s.after(s.rand.Int64N(50*ms), func() { s.send(from, to, f) })
	default:
		s.send(from, to, f)
	}
}

func (s *network) addReceiver(c *receiver) {
	r := s.nodes[c.at]
	r.receivers = append(r.receivers, c)
	c.last = map[*sender]int{}
	r.credit(c)
	s.announce(c.at, 0)
	if c.flaps > 0 {
		s.after(c.flaps, func() { s.flap(c) })
	}
}

// announce tells all routers after a while whether there are receivers at r.
func (s *network) announce(at int, after int64) {
	for _, o := range s.nodes {
		if o.id == at {
			continue
		}
		s.after(after+int64(s.dist[o.id][at])*s.delay, func() {
			s.awake(o.id, func() {
				has := slices.ContainsFunc(s.nodes[at].receivers, func(c *receiver) bool { return !c.gone })
				if o.known[at] == has {
					return
				}
				if o.known[at] = has; has {
					o.ledgers[at] = o.demand.Add(s.now, o.routers[at], uint32(s.dist[o.id][at]), &o.under[at])
				} else {
					o.demand.Remove(s.now, o.ledgers[at], true)
				}
				o.match()
			})
		})
	}
}

// flap has a receiver leave in order and come back.
func (s *network) flap(c *receiver) {
	c.gone = !c.gone
	r := s.nodes[c.at]
	if c.gone && !slices.ContainsFunc(r.receivers, func(c *receiver) bool { return !c.gone }) {
		for o := range r.others {
			for p := range r.others[o] {
				for _, m := range slices.Clone(r.others[o][p]) {
					r.giveBack(m)
				}
			}
		}
	}
	s.announce(c.at, 20*ms)
	r.match()
	s.after(c.flaps, func() { s.flap(c) })
}

func (s *network) addSender(x *sender) {
	s.at(max(x.start, ms), func() { s.feed(x) })
}

// feed has a sender send what it may, or one message now and then.
func (s *network) feed(x *sender) {
	r := s.nodes[x.at]
	send := func() {
		x.open, x.sent = x.open+1, x.sent+1
		if len(r.own[x.priority]) == 0 {
			r.supply.Resume()
		}
		r.own[x.priority] = append(r.own[x.priority], &message{from: x, priority: x.priority, number: x.sent, born: s.now})
	}
	if x.every > 0 {
		if x.open < x.window {
			send()
			r.match()
		}
		s.after(x.every, func() { s.feed(x) })
		return
	}
	sent := false
	for x.open < x.window && (x.jobs == 0 || x.sent < x.jobs) {
		send()
		sent = true
	}
	if sent {
		r.match()
	}
}
