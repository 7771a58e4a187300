package credit

// These methods remain for compatibility with released versions. The router keeps the state of a burst (messages that are
// sent without credit) in a Burst, which needs no ledger (LedgerThere, the credit account with another router).

// AllowsBurst reports whether one more message may be sent without credit. The argument is the number of bytes that would
// then be in flight to the router.
//
// Deprecated: use Router.BurstLimit.
func (g *LedgerThere) AllowsBurst(bytes int64) bool {
	return FitsBurst(g.load.Load()+1, bytes) && g.router.burst.Load() < routerBurstBytes
}

// Responsive reports whether outcomes still arrive from the router.
//
// Deprecated: use Burst.Responsive.
func (g *LedgerThere) Responsive(now, rtt int64, done uint32) bool {
	return g.burst.Responsive(g.router, now, rtt, done, g.load.Load())
}

// ChargeBurst counts bytes that were sent without credit.
//
// Deprecated: use Burst.Charge.
func (g *LedgerThere) ChargeBurst(bytes, underWay int64) { g.burst.Charge(g.router, bytes, underWay) }
