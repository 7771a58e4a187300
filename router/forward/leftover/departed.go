package leftover

import (
	"iter"

	"sluice/buffers"
	"sluice/links"
)

const (
	// DeliveryBytes is about the memory that a message takes besides its own bytes.
	DeliveryBytes = 1 << 10
	// MinHighBytes is the minimum to which a high watermark is lowered when memory is short.
	MinHighBytes = 1 << 20
	// highBytes is the high watermark for the bytes that the departed links of one user leave where no address has a
	// watermark for them.
	highBytes = 16 << 20
	// minLinkBytes is the minimum charge for a departed link with undelivered messages, since it may keep a link to a
	// broker open.
	minLinkBytes = 64 << 10
)

// Affordable returns the high watermark high, lowered while memory is short.
func Affordable(memory *buffers.Pool, high int64) int64 {
	return min(high, max(memory.Share(), MinHighBytes))
}

// ChargeLink charges a user with the undelivered messages that a departed link has left for a broker, until they have been
// sent. Charging the link again only updates the amount.
func ChargeLink(a Account, r *links.Receiver) { departedLink{a, r}.Recount() }

// A departedLink implements Backlog.
type departedLink struct {
	user Account
	link *links.Receiver
}

func (l departedLink) Recount() { l.charge(l, linkBytes(l.link.Undelivered())) }

func (l departedLink) charge(b Backlog, bytes int64) {
	l.user.SetBacklog(b, shareOf(bytes, l.link.Conn().Holder().Pool()), nil)
}

// linkBytes returns the charge for a departed link with the given number of undelivered bytes.
func linkBytes(undelivered int64) int64 {
	if undelivered > 0 {
		return max(undelivered, minLinkBytes)
	}
	return 0
}

// shareOf returns bytes as a fraction of an account's high watermark.
func shareOf(bytes int64, memory *buffers.Pool) float64 {
	return float64(bytes) / float64(Affordable(memory, highBytes))
}

// ChargePending charges a user with the memory of the pending messages of a link that has ended, until it is called with 0.
// Once the messages are routed, their addresses account for them.
func ChargePending(a Account, r *links.Receiver, bytes int64) {
	departedLink{a, r}.charge(pendingLink{r}, bytes)
}

// A pendingLink implements Backlog.
type pendingLink struct{ link *links.Receiver }

func (pendingLink) Recount() {}

// A Selector picks messages.
type Selector = func(*links.Delivery) bool

// Expendable selects the messages of the ended link r that may be dropped above a high watermark: the messages that its
// client will send again, and all messages of an anonymous link if memory has run out. Other links are stopped by their
// address before memory runs out. A job that its queue has accepted is never selected.
func Expendable(r *links.Receiver, memory *buffers.Pool) Selector {
	outOfMemory := r.Anonymous() && memory.Limit() > 0 && memory.Free() < 0
	return func(d *links.Delivery) bool {
		if d.From() != r || d.Job().WasAccepted() {
			return false
		}
		resent := d.SenderResends() && !d.Settled()
		return resent || outOfMemory
	}
}

// Newest returns a Selector for one pass over a queue. It picks the newest expendable deliveries, enough to cover the given
// numbers of messages and bytes.
func Newest(queue iter.Seq[*links.Delivery], messages int, bytes int64, expendable Selector) Selector {
	keepMessages := -messages
	keepBytes := -bytes
	for d := range queue {
		if expendable(d) {
			keepMessages += d.Remaining()
			keepBytes += unboundBytes(d)
		}
	}
	return func(d *links.Delivery) bool {
		if !expendable(d) {
			return false
		}
		keepMessages -= d.Remaining()
		keepBytes -= unboundBytes(d)
		return keepMessages < 0 || keepBytes < 0
	}
}

// unboundBytes is about the size of the messages of d that have no receiver yet.
func unboundBytes(d *links.Delivery) int64 { return d.Size() * int64(d.Remaining()) / int64(d.Len()) }
