package leftover

import "sluice/buffers"

// targetsPerSender is how many full targets fill the account of a sender, so that a single full target does not hold back
// the sender's links to other targets.
const targetsPerSender = 2

// A Routed is a sender's link on a link route. Its target has no address with a watermark at this router, so the target has
// an account, like the sender. It implements Backlog.
type Routed struct {
	sender, target Account
	memory         *buffers.Pool
}

// NewRouted returns the Routed of a link from this sender.
func NewRouted(sender Account, target string, memory *buffers.Pool) Routed {
	sender.key.routed = true
	return Routed{sender, Account{sender.ledger, accountKey{target: target}}, memory}
}

// RouterAccount returns the account of another router, which is charged for the routed links of its clients.
func (l *Ledger) RouterAccount(id string) Account { return Account{l, accountKey{router: id}} }

// Charge records how many bytes the link has left for the next hop; 0 when they are gone.
func (r *Routed) Charge(bytes int64) {
	share := shareOf(linkBytes(bytes), r.memory)
	r.sender.SetBacklog(r, share/targetsPerSender, nil)
	r.target.SetBacklog(r, share, nil)
}

// Recount implements Backlog. The charge stands until the link ends.
func (*Routed) Recount() {}

// Blocked reports whether a new link has to wait for its first credit. It waits if its target's account is full, or if its
// sender's account is full and memory is scarce.
func (r *Routed) Blocked() bool {
	return r.target.over() || (r.sender.over() && Exhausted(r.sender, r.memory))
}

func (a Account) over() (over bool) {
	a.with(func(u *user) { over = u.over })
	return over
}
