package credit

// A LedgerThere is the credit that this router has at another one, for the messages of
// an address that wait here. Demand keeps it.
type LedgerThere struct {
	router *Router
	load   interface{ Load() uint32 }
	Cost   uint32 // of the way to the router; see SetCost

	roster              *roster // nil once the ledger has ended
	dormantAt, loadedAt int32
	dormantCost         uint32

	number                  uint64
	granted, used, returned uint32 // totals of the ledger
	first, serial           uint32 // before the first Need, and of the last

	required     int32 // see Require
	told         int32 // how many messages the router believes to wait here
	toldIdle     int32 // the idle credit that it knows of
	toldPriority uint8
	toldStored   bool

	news     news
	standing standing

	asked    int64 // when it was asked last
	askAgain int64 // when it may be asked again
	gave     int64 // when it has given credit last
	repeat   repeat
}

// Credit is how many messages may be sent to the router. Without a ledger there is none.
func (g *LedgerThere) Credit() int32 {
	if g == nil || g.standing == away {
		return 0
	}
	return max(int32(g.granted-g.used-g.returned), 0)
}

// hasSent reports whether a Need of this ledger had the serial.
func (g *LedgerThere) hasSent(serial uint32) bool { return g.serial-serial < g.serial-g.first }

// SetCost changes the cost of the way to the router.
func (g *LedgerThere) SetCost(cost uint32) {
	if cost != g.Cost {
		g.engage()
		g.Cost = cost
	}
}

// Require tells that n of the waiting messages need credit of this router, whatever credit there is at others.
// Demand.Waits has to follow.
func (g *LedgerThere) Require(n int) {
	if g.required = int32(min(n, maxWaiting)); n > 0 {
		g.engage()
	}
}

// Use takes credit for n messages, and tells whether there was any. There is enough for all of
// them, unless it is one. It is called for all messages that go to the router, also without credit.
func (g *LedgerThere) Use(n int) bool {
	if g != nil && g.roster != nil {
		g.engage()
		g.roster.loaded.Put(g, &g.loadedAt, true)
	}
	if g.Credit() <= 0 {
		return false
	}
	g.used += uint32(n)
	return true
}

// Unuse gives the credit of n messages back that have not left after all.
func (g *LedgerThere) Unuse(n int) {
	g.engage()
	g.used -= uint32(n)
}

// isOutdated tells whether what the router believes of the messages here is wrong by
// so much that it had better know.
func (g *LedgerThere) isOutdated(left, expected int32, priority uint8, stored bool) bool {
	if left == 0 {
		return g.told > 0 && expected == 0 || g.Credit() > 2*expected && g.Credit()-expected > g.toldIdle
	}
	return g.told <= 0 || left > 2*g.told || priority != g.toldPriority || stored != g.toldStored
}

// negotiates tells whether the router has to hear or to answer something, or has given credit that
// nothing has become of.
func (g *LedgerThere) negotiates() bool {
	return g.news != quiet || g.told > 0 || g.Credit() > 0 || g.repeat.runs()
}

// isAsked tells whether the router knows of messages that wait here, or is about to hear.
func (g *LedgerThere) isAsked() bool {
	return g.standing == serving && (g.told > 0 || g.news != quiet)
}

// isChosen tells whether the router is among the few that Demand.ask has picked. The required ones are asked besides those,
// since they may all be busy.
func (g *LedgerThere) isChosen() bool { return g.isAsked() && g.required == 0 }
