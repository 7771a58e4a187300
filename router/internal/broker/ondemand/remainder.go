package ondemand

import (
	"slices"

	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
)

// A remainder is what an anonymous link has left behind. It implements leftover.Backlog.
type remainder struct {
	link *links.Receiver
	user leftover.Account
}

const (
	// highBytes is how much the departed links of one user may leave, before new ones are limited.
	highBytes = 16 << 20
	// minHighBytes is the least that is allowed when memory is short.
	minHighBytes = 1 << 20
	// linkBytes is about what a link leaves besides the bytes of its messages: their deliveries, and the way to the broker.
	linkBytes = 64 << 10
)

// leaveBehind has the user answer for the messages of a link that has left.
func (c *Links) leaveBehind(r *links.Receiver) {
	if slices.ContainsFunc(c.remainders, func(m *remainder) bool { return m.link == r }) {
		return
	}
	if m := (&remainder{r, c.User}); m.count() {
		c.remainders = append(c.remainders, m)
		c.startTimer()
	}
}

// count tells the user's account what is left, and reports whether anything is. It may be called from anywhere.
func (m *remainder) count() bool {
	var share float64
	bytes := m.link.Undelivered()
	if bytes > 0 {
		share = float64(bytes+linkBytes) / float64(min(highBytes, max(m.link.Conn().Holder().Pool().Share(), minHighBytes)))
	}
	m.user.SetBacklog(m, share, nil)
	return bytes > 0
}

// Recount implements leftover.Backlog.
func (m *remainder) Recount() { m.count() }
