package credit

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/buffers"
)

// Demand asks other routers for credit for the messages of an address that wait
// here. It is guarded by the lock of the address.
type Demand struct {
	ledgers roster

	waiting  int32  // messages that wait here and may go to other routers
	priority uint8  // the highest of those
	Stored   bool   // as in Need
	distant  bool   // a router that grants credit is far away
	reach    uint32 // the cost of the farthest routers that they may go to
	expected int32  // messages that will probably come within a trip
	speed    speed  // of messages to other routers
	trip     int64  // the longest to a router that has granted credit lately
	sent     int64  // when a message has gone to another router last
	width    int    // so many routers are asked at least, since fewer have given nothing
	starving int64  // since when they have given nothing
	lone     bool   // the last message to another router has raised no expectations
	spoke    bool   // a Need has been sent
	said     bool   // somebody has to be told something
	asking   int64  // since when those are asked who are asked now
	returnBy int64  // until when messages wait for others to come back
	next     int64  // when Tick has something to do; 0 for never
	last     int64  // when there was something to do last
}

const (
	// mostAsked is the most routers that are asked at a time.
	mostAsked = 16
	// widening is the factor by which more routers are asked when none has given credit in two trips.
	widening = 4
	// While no router gives credit, all are asked in turn. A tour takes this part of the time that
	// has passed since the last credit, with at most maxTourPause between two groups of routers.
	tourShare    = 8
	maxTourPause = int64(250 * time.Millisecond)
	// enough is for how long credit lasts at least that is asked for ahead, so that
	// many messages share the cost of asking.
	enough = int64(8 * time.Millisecond)
	// returnTime is how long newer messages wait at most for older ones to come back
	// from a router that has lost its receivers.
	returnTime = int64(10 * time.Millisecond)
	// maxWaiting keeps the sum of very many backlogs within what a Need can say.
	maxWaiting = 1 << 29
	// MostTrusted is the size in bytes up to which a message may go without credit.
	MostTrusted = 16 << 10
)

// Add tells of a router that has receivers. Load counts the messages on their way
// there that have no outcome yet.
func (d *Demand) Add(now int64, r *Router, cost uint32, load interface{ Load() uint32 }) *LedgerThere {
	// The serials differ from those of an earlier ledger, but are in no order with them.
	first := uint32(now / int64(time.Microsecond))
	g := &LedgerThere{router: r, Cost: cost, first: first, serial: first, load: load, news: quiet, standing: serving, roster: &d.ledgers}
	d.ledgers.engaged = append(d.ledgers.engaged, g)
	d.ledgers.loaded.Put(g, &g.loadedAt, load.Load() > 0)
	d.last = now
	return g
}

// Remove tells that a router has no receivers any more, or that it cannot be
// reached. What is on its way there will come back, and newer messages wait for
// that for a moment.
func (d *Demand) Remove(now int64, g *LedgerThere, reachable bool) {
	g.engage()
	if reachable && g.number != 0 {
		g.returned += uint32(g.Credit())
		d.note(g, emptied)
	} else {
		d.note(g, lost)
	}
	if reachable && g.load.Load() > 0 {
		d.returnBy = now + returnTime
		d.next = Sooner(d.next, d.returnBy)
	}
	g.told = 0
	g.repeat.end()
	d.sweep()
}

// Return gives a router its unused credit back. It is asked for more as soon as messages need some.
func (d *Demand) Return(g *LedgerThere) {
	g.engage()
	g.returned += uint32(g.Credit())
	d.note(g, refunded)
}

// note has an event change the states of a ledger.
func (d *Demand) note(g *LedgerThere, e thereEvent) {
	g.news, g.standing = after(newsAfter[e][:], g.news), after(standingAfter[e][:], g.standing)
	d.said = d.said || g.news != quiet
}

// sweep forgets routers that are away, when nothing is left to be said or heard.
func (d *Demand) sweep() {
	d.ledgers.forget(func(g *LedgerThere) bool {
		return g.standing == away && g.news == quiet && (d.returnBy == 0 || g.load.Load() == 0)
	})
}

// AwaitsReturn tells whether messages wait for older ones to come back.
func (d *Demand) AwaitsReturn(now int64) bool {
	if d.returnBy == 0 {
		return false
	}
	if now < d.returnBy {
		for _, g := range d.ledgers.engaged {
			if g.standing == away && g.load.Load() > 0 {
				return true
			}
		}
	}
	d.returnBy = 0
	d.sweep()
	return false
}

// Trusts tells whether a message may go without credit: only one for which there is
// none, while no other message is on its way.
func (d *Demand) Trusts() bool { return d.ledgers.inFlight(1) == 0 }

// Credited yields the load, as given to Add, of each router at which there is credit.
func (d *Demand) Credited(yield func(load interface{ Load() uint32 }) bool) {
	for _, g := range d.ledgers.engaged {
		if g.Credit() > 0 && !yield(g.load) {
			return
		}
	}
}

// Waits tells how many messages wait here that may go to other routers, the highest
// of their priorities, and the cost of the farthest routers that they may go to.
func (d *Demand) Waits(now int64, n int, priority uint8, reach uint32) {
	if n == 0 && d.distant && !d.Stored {
		// Go on asking for what is expected: it would wait a round trip otherwise.
		priority, reach = d.priority, max(reach, d.reach)
	}
	d.waiting, d.priority, d.reach = int32(min(n, maxWaiting)), priority, reach
	if n > 0 {
		d.last = now
	}
	d.expect(now)
	d.look(now)
}

// expect estimates how many messages will need credit before it comes, if they go on
// as lately.
func (d *Demand) expect(now int64) {
	trip, trips, limit := int64(0), int64(2), float64(mostAhead)
	d.distant = false
	for _, g := range d.ledgers.engaged {
		if g.number != 0 && g.standing != away {
			trip = max(trip, g.router.Trip())
			d.distant = d.distant || g.router.MinRTT() >= buffers.LongRTT
		}
	}
	if d.trip = trip; d.distant {
		trips, limit = 3, maxAhead // the reserve must outlast the next request
	}
	d.expected = int32(min(float64(max(trips*trip, enough))*d.speed.per(now, max(trip, shortestTrip)), limit))
}

// Sends tells that n messages have gone to another router. A single one after a pause raises no expectations:
// asking for credit would cost many times as much as the message.
func (d *Demand) Sends(now int64, n int) {
	trip := max(d.trip, d.ledgers.engaged[0].router.Trip(), shortestTrip)
	paused := !d.distant && (d.sent == 0 || now-d.sent > max(enough, 2*trip))
	if d.lone = paused && n == 1 && d.ledgers.inFlight(2) < 2; !d.lone {
		d.speed.add(now, int32(n), trip)
	}
	d.last, d.sent = now, now
}

// Stays tells that a message has gone to a receiver here. If a single one is still at another router, that was not alone after
// all and does raise expectations: no other can follow it without credit, and the receivers here would get everything.
func (d *Demand) Stays(now int64) {
	if d.lone && d.ledgers.inFlight(1) > 0 {
		d.speed.add(now, 1, max(d.trip, shortestTrip))
		d.last = now
	}
	d.lone = false
}

// left is for how many messages credit is missing. Those that wait need some at
// once. Those that are expected within a trip had better find some, and are asked
// for when half of them would not, or a quarter on a long path.
func (d *Demand) left() int32 {
	credit := int32(0)
	for _, g := range d.ledgers.engaged {
		credit += g.Credit()
	}
	reserve := d.expected / 2
	if d.distant {
		reserve += reserve / 2
	}
	if credit >= d.waiting+reserve {
		return 0
	}
	return d.waiting + d.expected - credit
}

// look finds out who has to be told something.
func (d *Demand) look(now int64) {
	left := d.left()
	asked := 0
	for _, g := range d.ledgers.engaged {
		if g.standing == away {
			continue
		}
		its := d.concerns(g, left)
		mustKnow := its == 0 || g.told > 0 || g.required > 0 && now >= g.askAgain // ask chooses among the others
		if g.news == quiet && mustKnow && g.isOutdated(its, d.waiting+d.expected, d.priority, d.Stored) {
			d.note(g, outdated)
		}
		if g.isChosen() {
			asked++
		}
	}
	if d.waiting == 0 {
		d.width = 0
	}
	if left > 0 {
		d.ask(now, asked)
	}
	if d.ledgers.retire(now); buffers.Poisoned {
		d.ledgers.check(now)
	}
}

// concerns is how many of the messages that wait may go to the router.
func (d *Demand) concerns(g *LedgerThere, left int32) int32 {
	if g.standing != serving || g.Cost > d.reach {
		return 0
	}
	return max(left, g.required-g.Credit())
}

// ask asks one router more than messages wait, here or for an outcome: what is only expected adds to the credit
// that is asked for, but not to the routers. If none gives credit in time, more are asked, or others.
func (d *Demand) ask(now int64, asked int) {
	if asked == 0 || d.waiting == 0 {
		d.asking, d.starving = now, now
	}
	if d.candidate(now) == nil {
		return
	}
	if asked > 0 && d.waiting > 0 && now >= d.overdueAt() {
		if d.width = min(widening*asked, mostAsked); asked >= mostAsked {
			asked -= d.replace()
		}
		d.asking = now
	}
	wanted := int(d.waiting) + d.ledgers.inFlight(mostAsked) + 1
	for ; asked < min(max(wanted, d.width), mostAsked); asked++ {
		g := d.candidate(now)
		if g == nil {
			return
		}
		g.engage()
		g.asked = now
		d.note(g, outdated)
	}
	if d.waiting > 0 {
		d.next = Sooner(d.next, max(d.overdueAt(), now+1))
	}
}

// overdueAt is when those who are asked have had time to give credit: two trips, and longer when they
// are asked in turn.
func (d *Demand) overdueAt() int64 {
	pause, asked := int64(0), 0
	for _, g := range d.ledgers.engaged {
		if g.isChosen() {
			pause, asked = max(pause, 2*g.router.Trip()), asked+1
		}
	}
	if asked >= mostAsked {
		groups := int64(d.ledgers.len()+mostAsked-1) / mostAsked
		pause = max(pause, min((d.asking-d.starving)/(tourShare*groups), maxTourPause))
	}
	return d.asking + pause
}

// candidate is the best router to ask of those that are not asked: one that has
// given credit lately, that has not been asked for long, that is near.
func (d *Demand) candidate(now int64) (best *LedgerThere) {
	d.ledgers.candidates(d.reach, func(g *LedgerThere) {
		if g.isAsked() || now < g.askAgain || d.concerns(g, 1) == 0 {
			return
		}
		if best == nil || g.gave > best.gave || g.gave == best.gave && (g.asked < best.asked || g.asked == best.asked && g.Cost < best.Cost) {
			best = g
		}
	})
	return best
}

// Grant handles what a router says of the credit that it gives.
func (d *Demand) Grant(now int64, r *Router, grant Grant) {
	g := d.ledgers.find(r)
	if g == nil || grant.Ledger < g.number {
		return
	}
	if g.number == 0 && !g.hasSent(grant.Serial) {
		return // it was meant for an earlier ledger
	}
	if grant.Ledger > g.number {
		if g.number != 0 { // the router has forgotten what waits here
			g.told = 0
		}
		g.number = grant.Ledger
		g.granted, g.used, g.returned = uint32(amqp.FirstSerial), uint32(amqp.FirstSerial), 0
	}
	if n := int32(grant.Granted - g.granted); n > 0 {
		g.granted = grant.Granted
		g.told -= n
		g.gave, d.asking, d.starving, d.last = now, now, now, now
		d.width /= 2
		g.repeat.begin(now, r.patience())
		d.next = Sooner(d.next, g.repeat.at)
	}
	if grant.Serial == g.serial && g.told <= 0 {
		g.repeat.end()
		if g.Credit() > 0 { // so that Tick returns it if the router forgets the ledger
			g.repeat.begin(now, mostWait)
			d.next = Sooner(d.next, g.repeat.at)
		}
	}
	if grant.Back {
		d.note(g, recalled)
	}
}

// Refused handles the word of a router that nobody receives from the address there. It returns
// false if a later Need is on its way, which has an answer of its own.
func (d *Demand) Refused(r *Router, serial uint32) bool {
	g := d.ledgers.find(r)
	if g == nil || serial != g.serial {
		return false
	}
	g.number, g.granted, g.used, g.returned, g.told = 0, 0, 0, 0, 0
	g.first = g.serial
	g.repeat.end()
	d.speed = speed{} // no more are expected
	return true
}

// Next is when Tick has something to do; 0 for never.
func (d *Demand) Next() int64 { return d.next }

// Tick repeats what has had no answer, and asks others.
func (d *Demand) Tick(now int64) {
	if d.next == 0 || now < d.next {
		return
	}
	d.next = 0
	for _, g := range d.ledgers.engaged {
		if g.repeat.due(now) {
			d.note(g, unanswered)
			if g.Credit() > 0 && now-g.gave >= mostWait { // the router would have recalled any credit that it knows of
				d.note(g, recalled)
			}
		}
		d.next = Sooner(d.next, g.repeat.at)
		d.keepDeadline(now, g.askAgain)
	}
	d.keepDeadline(now, d.returnBy)
	d.look(now)
}

// keepDeadline has Tick called again for a deadline that is still to come.
func (d *Demand) keepDeadline(now, at int64) {
	if at > now {
		d.next = Sooner(d.next, at)
	}
}

// replace gives up those who were asked and gave nothing, so that others are asked. It returns their number.
func (d *Demand) replace() (n int) {
	for _, g := range d.ledgers.engaged {
		if g.told > 0 && g.isChosen() && g.gave < d.asking {
			d.note(g, replaced)
			g.gave = 0 // or it would be the best to ask again
			n++
		}
	}
	return n
}

// Idle tells whether the address may forget all this: there has been nothing to do for
// long, and no router waits for a word.
func (d *Demand) Idle(now int64) bool {
	timeout := remembered
	if !d.spoke && d.ledgers.len() <= fewLedgers { // no router knows of the ledgers, and they are cheap to make again
		timeout = enough
	}
	return now-d.last >= timeout && d.returnBy == 0 && d.Trusts() && !slices.ContainsFunc(d.ledgers.engaged, (*LedgerThere).negotiates)
}

// Speaks tells whether Tell has something to say.
func (d *Demand) Speaks() bool { return d.said }

// Tell hands over what routers have to be told.
func (d *Demand) Tell(now int64, f func(*Router, Need)) {
	if !d.said {
		return
	}
	d.said = false
	for _, g := range d.ledgers.engaged {
		if n := g.Credit(); g.news == returning && n > 0 {
			g.returned += uint32(n)
			if d.waiting > 0 { // and cannot go there
				g.askAgain = now + g.router.patience()
				d.next = Sooner(d.next, g.askAgain)
			}
		}
	}
	all := d.left()
	for _, g := range d.ledgers.engaged {
		left := d.concerns(g, all)
		if g.news == doubtful && !g.isOutdated(left, d.waiting+d.expected, d.priority, d.Stored) {
			d.note(g, sufficient)
		}
		if g.news == quiet {
			continue
		}
		d.note(g, told)
		if news := g.told <= 0 && left > 0; news || g.repeat.at == 0 {
			g.repeat.begin(now, g.router.patience())
		}
		d.next = Sooner(d.next, g.repeat.at)
		d.spoke = true
		g.serial++
		g.told, g.toldPriority, g.toldIdle, g.toldStored = left, d.priority, 0, d.Stored
		if left == 0 {
			g.toldIdle = g.Credit()
		}
		f(g.router, Need{
			Ledger: g.number, Serial: g.serial, Granted: g.granted, Used: g.used, Returned: g.returned,
			Waiting: uint32(left), Priority: d.priority, Stored: d.Stored,
		})
		if g.standing == away {
			g.repeat.end() // nobody there may know the address any more
		}
	}
	d.sweep()
}
