package credit

// Asking for credit costs a round trip. Where one distant router has all the receivers of an address,
// nobody else could take the messages, so a burst goes there without credit. Once a backlog forms,
// credit is needed until it has cleared.
const (
	// burstMessages and burstBytes bound what an address has under way when a message goes like that.
	burstMessages = 256
	burstBytes    = minWindow
	// routerBurstBytes bounds the bursts of all addresses to one router.
	routerBurstBytes = 16 << 20
)

// FitsBurst tells whether a burst may have so many messages and bytes under way.
func FitsBurst(messages uint32, bytes int64) bool {
	return messages <= burstMessages && bytes <= burstBytes
}

// Contested tells whether a router other than r waits for credit.
func (s *Supply) Contested(r *Router) bool {
	return s.heap.Len() > 1 || s.heap.Len() == 1 && s.heap.first().router != r
}

// AllowsBurst tells whether a message may go without credit, if that brings what is under way
// there to so many bytes.
func (g *LedgerThere) AllowsBurst(bytes int64) bool {
	return FitsBurst(g.load.Load()+1, bytes) && g.router.burst.Load() < routerBurstBytes
}

// Responsive tells whether outcomes come from the router, of which there have been done so far. If
// not, the path may be dead, and messages are safer here. RTT is a lower bound of the round-trip time.
func (g *LedgerThere) Responsive(now, rtt int64, done uint32) bool {
	if done != g.done || g.doneAt == 0 || g.load.Load() == 0 {
		g.done, g.doneAt = done, now
	}
	return now-g.doneAt < max(g.router.patience(), 3*rtt)
}

// ChargeBurst counts bytes that have gone without credit, up to underWay, the bytes without an outcome.
// With 0 it only releases what has had an outcome.
func (g *LedgerThere) ChargeBurst(bytes, underWay int64) {
	if n := int32(min(int64(g.burst)+bytes, underWay, burstBytes)); n != g.burst {
		g.router.burst.Add(int64(n - g.burst))
		g.burst = n
	}
}
