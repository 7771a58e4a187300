package credit

import (
	"slices"
	"time"

	"sluice/buffers"
)

// Demand asks other routers for credit for the messages of an address that wait
// here. It is guarded by the lock of the address.
type Demand struct {
	ledgers []*LedgerThere

	waiting  int32  // messages that wait here and may go to other routers
	priority uint8  // the highest of those
	Stored   bool   // as in Need
	distant  bool   // a router that grants credit is far away
	reach    uint32 // the cost of the farthest routers that they may go to
	expected int32  // messages that will probably come within a trip
	speed    speed  // of messages to other routers
	said     bool   // somebody has to be told something
	asking   int64  // since when those are asked who are asked now
	returnBy int64  // until when messages wait for others to come back
	next     int64  // when Tick has something to do; 0 for never
	last     int64  // when there was something to do last
}

const (
	// mostAsked is the most routers that are asked at a time.
	mostAsked = 16
	// enough is for how long credit lasts at least that is asked for ahead, so that
	// many messages share the cost of asking.
	enough = int64(8 * time.Millisecond)
	// returnTime is how long newer messages wait at most for older ones to come back
	// from a router that has lost its receivers.
	returnTime = int64(10 * time.Millisecond)
	// MostTrusted is the size in bytes up to which a message may go without credit.
	MostTrusted = 16 << 10
)

// Add tells of a router that has receivers. Load counts the messages on their way
// there that have no outcome yet.
func (d *Demand) Add(now int64, r *Router, cost uint32, load interface{ Load() uint32 }) *LedgerThere {
	// Serial numbers go on from those of an earlier ledger.
	first := uint32(now / int64(time.Microsecond))
	g := &LedgerThere{router: r, Cost: cost, first: first, serial: first, load: load, news: quiet, standing: serving}
	d.ledgers = append(d.ledgers, g)
	d.last = now
	return g
}

// Remove tells that a router has no receivers any more, or that it cannot be
// reached. What is on its way there will come back, and newer messages wait for
// that for a moment.
func (d *Demand) Remove(now int64, g *LedgerThere, reachable bool) {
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
	g.ChargeBurst(0, 0)
	g.repeat.end()
	d.sweep()
}

// note has an event change the states of a ledger.
func (d *Demand) note(g *LedgerThere, e thereEvent) {
	g.news, g.standing = after(newsAfter[e][:], g.news), after(standingAfter[e][:], g.standing)
	d.said = d.said || g.news != quiet
}

// sweep forgets routers that are away, when nothing is left to be said or heard.
func (d *Demand) sweep() {
	kept := d.ledgers[:0]
	for _, g := range d.ledgers {
		if g.standing != away || g.news != quiet || d.returnBy != 0 && g.load.Load() > 0 {
			kept = append(kept, g)
		}
	}
	clear(d.ledgers[len(kept):])
	d.ledgers = kept
}

// AwaitsReturn tells whether messages wait for older ones to come back.
func (d *Demand) AwaitsReturn(now int64) bool {
	if d.returnBy == 0 {
		return false
	}
	if now < d.returnBy {
		for _, g := range d.ledgers {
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
func (d *Demand) Trusts() bool {
	for _, g := range d.ledgers {
		if g.load.Load() > 0 {
			return false
		}
	}
	return true
}

// Waits tells how many messages wait here that may go to other routers, the highest
// of their priorities, and the cost of the farthest routers that they may go to.
func (d *Demand) Waits(now int64, n int, priority uint8, reach uint32) {
	if n == 0 && d.distant && !d.Stored {
		// Go on asking for what is expected: it would wait a round trip otherwise.
		priority, reach = d.priority, max(reach, d.reach)
	}
	d.waiting, d.priority, d.reach = int32(n), priority, reach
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
	for _, g := range d.ledgers {
		if g.number != 0 && g.standing != away {
			trip = max(trip, g.router.Trip())
			d.distant = d.distant || g.router.MinRTT() >= buffers.LongRTT
		}
	}
	if d.distant {
		trips, limit = 3, maxAhead // the reserve must outlast the next request
	}
	d.expected = int32(min(float64(max(trips*trip, enough))*d.speed.per(now, max(trip, shortestTrip)), limit))
}

// Sends tells that n messages go to another router.
func (d *Demand) Sends(now int64, n int) {
	d.last = now
	d.speed.add(now, int32(n), max(d.ledgers[0].router.Trip(), shortestTrip))
}

// left is for how many messages credit is missing. Those that wait need some at
// once. Those that are expected within a trip had better find some, and are asked
// for when half of them would not, or a quarter on a long path.
func (d *Demand) left() int32 {
	credit := int32(0)
	for _, g := range d.ledgers {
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
	for _, g := range d.ledgers {
		if g.standing == away {
			continue
		}
		if left := d.concerns(g, left); g.news == quiet && (left == 0 || g.told > 0) && g.isOutdated(left, d.waiting+d.expected, d.priority, d.Stored) {
			d.note(g, outdated)
		}
		if g.told > 0 || g.news != quiet {
			asked++
		}
	}
	if left > 0 {
		d.ask(now, left, asked)
	}
}

// concerns is how many of the messages that wait may go to the router.
func (d *Demand) concerns(g *LedgerThere, left int32) int32 {
	if g.standing != serving || g.Cost > d.reach {
		return 0
	}
	return left
}

// ask asks one router more than messages wait, and after two trips the others.
func (d *Demand) ask(now int64, left int32, asked int) {
	if asked == 0 {
		d.asking = now
	}
	for asked < mostAsked && (asked <= int(left) || d.overdue(now)) {
		g := d.candidate(now)
		if g == nil {
			return
		}
		g.asked = now
		d.note(g, outdated)
		asked++
		d.next = Sooner(d.next, now+2*g.router.Trip())
	}
}

// overdue tells whether those who are asked have had two trips to answer.
func (d *Demand) overdue(now int64) bool {
	trip := int64(0)
	for _, g := range d.ledgers {
		if g.told > 0 {
			trip = max(trip, g.router.Trip())
		}
	}
	return now-d.asking >= 2*trip
}

// candidate is the best router to ask of those that are not asked: one that has
// given credit lately, that has not been asked for long, that is near.
func (d *Demand) candidate(now int64) (best *LedgerThere) {
	for _, g := range d.ledgers {
		if g.told > 0 || g.news != quiet || now < g.askAgain || d.concerns(g, 1) == 0 {
			continue
		}
		if best == nil || g.gave > best.gave || g.gave == best.gave && (g.asked < best.asked || g.asked == best.asked && g.Cost < best.Cost) {
			best = g
		}
	}
	return best
}

// Grant handles what a router says of the credit that it gives.
func (d *Demand) Grant(now int64, r *Router, grant Grant) {
	g := d.find(r)
	if g == nil || grant.Ledger < g.number {
		return
	}
	if g.number == 0 && int32(grant.Serial-g.first) <= 0 {
		return // it was meant for an earlier ledger
	}
	if grant.Ledger > g.number {
		if g.number != 0 { // the router has forgotten what waits here
			g.told = 0
		}
		g.number = grant.Ledger
		g.granted, g.used, g.returned = 0, 0, 0
	}
	if n := int32(grant.Granted - g.granted); n > 0 {
		g.granted = grant.Granted
		g.told -= n
		g.gave, d.asking, d.last = now, now, now
		g.repeat.begin(now, r.patience())
		d.next = Sooner(d.next, g.repeat.at)
	}
	if grant.Serial == g.serial && g.told <= 0 {
		g.repeat.end()
	}
	if grant.Back {
		d.note(g, recalled)
	}
}

// Refused handles the word of a router that nobody receives from the address there. It returns
// false if a later Need is on its way, which has an answer of its own.
func (d *Demand) Refused(r *Router, serial uint32) bool {
	g := d.find(r)
	if g == nil || serial != g.serial {
		return false
	}
	g.number, g.granted, g.used, g.returned, g.told = 0, 0, 0, 0, 0
	g.repeat.end()
	d.speed = speed{} // no more are expected
	return true
}

func (d *Demand) find(r *Router) *LedgerThere {
	for _, g := range d.ledgers {
		if g.router == r && g.standing != away {
			return g
		}
	}
	return nil
}

// Next is when Tick has something to do; 0 for never.
func (d *Demand) Next() int64 { return d.next }

// Tick repeats what has had no answer, and asks others.
func (d *Demand) Tick(now int64) {
	if d.next == 0 || now < d.next {
		return
	}
	d.next = 0
	for _, g := range d.ledgers {
		if g.repeat.due(now) {
			d.note(g, unanswered)
		}
		d.next = Sooner(d.next, g.repeat.at)
		d.keepDeadline(now, g.askAgain)
		if g.told > 0 {
			d.keepDeadline(now, d.asking+2*g.router.Trip()) // see overdue
		}
	}
	d.keepDeadline(now, d.returnBy)
	if d.left() > 0 && len(d.ledgers) > mostAsked && d.overdue(now) {
		d.replace(now)
	}
	d.look(now)
}

// keepDeadline has Tick called again for a deadline that is still to come.
func (d *Demand) keepDeadline(now, at int64) {
	if at > now {
		d.next = Sooner(d.next, at)
	}
}

// replace gives up those who were asked and gave nothing, so that others are asked.
func (d *Demand) replace(now int64) {
	for _, g := range d.ledgers {
		if g.told > 0 && g.gave < d.asking {
			d.note(g, replaced)
		}
	}
	d.asking = now
}

// Idle tells whether the address may forget all this: there has been nothing to do for
// long, and no router waits for a word.
func (d *Demand) Idle(now int64) bool {
	return now-d.last >= remembered && d.returnBy == 0 && !slices.ContainsFunc(d.ledgers, (*LedgerThere).busy)
}

// Speaks tells whether Tell has something to say.
func (d *Demand) Speaks() bool { return d.said }

// Tell hands over what routers have to be told.
func (d *Demand) Tell(now int64, f func(*Router, Need)) {
	if !d.said {
		return
	}
	d.said = false
	for _, g := range d.ledgers {
		if n := g.Credit(); g.news == returning && n > 0 {
			g.returned += uint32(n)
			if d.waiting > 0 { // and cannot go there
				g.askAgain = now + g.router.patience()
				d.next = Sooner(d.next, g.askAgain)
			}
		}
	}
	all := d.left()
	for _, g := range d.ledgers {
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
