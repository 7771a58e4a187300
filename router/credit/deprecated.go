package credit

// AllowsBurst tells whether a message may go without credit, if that brings what is under way there to so many bytes.
//
// Deprecated: use Router.BurstLimit.
func (g *LedgerThere) AllowsBurst(bytes int64) bool {
	return FitsBurst(g.load.Load()+1, bytes) && g.router.burst.Load() < routerBurstBytes
}

// Responsive tells whether outcomes come from the router.
//
// Deprecated: use Burst.Responsive.
func (g *LedgerThere) Responsive(now, rtt int64, done uint32) bool {
	return g.burst.Responsive(g.router, now, rtt, done, g.load.Load())
}

// ChargeBurst counts bytes that have gone without credit.
//
// Deprecated: use Burst.Charge.
func (g *LedgerThere) ChargeBurst(bytes, underWay int64) { g.burst.Charge(g.router, bytes, underWay) }
