package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/forwarding/leftover"
)

// Receivers whose unsettled messages have reached their quota (links/job_retained.go).

// sweepQuotas finds receivers that have reached their quota, and offers messages to those whose quota may have
// grown with the free memory. It reports whether there are any.
func (a lockedAddress) sweepQuotas() (found bool) {
	if !a.Redeliver && a.retained.Load() == 0 {
		return false
	}
	for _, s := range a.dests.list {
		found = s.checkQuota(nil) || found
		if bytes, full := s.Kept(); a.waits.count > 0 && bytes >= leftover.MinHighBytes && !full && s.credit() > 0 {
			a.dests.offer(s)
			found = true
		}
	}
	return found
}

// checkQuota sets the credit of a receiver aside while it is at its quota, and reports whether that has changed.
// Other routers would otherwise send messages for it that their own receivers could take.
func (s *Destination) checkQuota(by *transport.Conn) (changed bool) {
	_, full := s.Kept()
	full = full && !s.isRemote() && s.AwaitRoom()
	if full == s.atQuota {
		return false
	}
	before := s.left()
	s.atQuota = full
	s.recount(before)
	a := s.address.held()
	if full {
		a.remote.creditFell()
	} else {
		a.remote.credited(s, s.left(), by)
	}
	return true
}

// A FullReceiver has credit, and gets no messages until it settles some.
type FullReceiver struct {
	Link  *links.Sender // nil for the receivers at another interior router
	Bytes int64
}

// FullReceivers returns those that keep messages of the address waiting.
func (a *Address) FullReceivers() (list []FullReceiver) {
	if a.retained.Load() == 0 {
		return nil
	}
	la := a.lock()
	defer la.mu.Unlock()
	if la.waits.count == 0 && la.remote.wanted() == 0 {
		return nil
	}
	for _, s := range la.dests.list {
		if bytes, full := s.Kept(); full && (s.isRemote() || s.credit() > 0) {
			list = append(list, FullReceiver{s.Link(), bytes})
		}
	}
	return list
}
