package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward/leftover"
)

// An address with redelivery keeps the messages that it may have to send again until their receiver has settled them. The
// bytes that are kept for one receiver have a quota, which follows the free memory (links/job_retained.go). A receiver at
// its quota gets no more messages, whatever its credit. This file keeps that credit out of the address's total of free
// credit meanwhile, from which other routers are granted theirs, and lists such receivers for diagnostics.
// Destination.atQuota is guarded by the lock of the address.

// sweepQuotas updates the quota state of all receivers, and offers messages again to those whose quota may have grown with
// the free memory. It reports whether a state has changed or it has made an offer. The caller then matches the queues.
func (a lockedAddress) sweepQuotas() (found bool) {
	if !a.RetriesLosses() && a.retained.Load() == 0 {
		return false
	}
	for _, dest := range a.dests.list {
		found = dest.checkQuota(nil) || found
		if bytes, full := dest.Kept(); a.waits.count > 0 && bytes >= leftover.MinHighBytes && !full && dest.credit() > 0 {
			a.dests.offer(dest)
			found = true
		}
	}
	return found
}

// checkQuota sets the credit of a local receiver aside while it is at its quota, restores it afterwards, and reports whether
// the state has changed. Other routers would otherwise send messages for this receiver that their own receivers could take.
// It is called under the lock of the address.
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
		a.remote.noteCredit(s, s.left(), by)
	}
	return true
}

// A FullReceiver is a receiver that has credit, but gets no messages until it settles some, because it is at its quota.
type FullReceiver struct {
	Link  *links.Sender // nil for the receivers at another interior router
	Bytes int64         // kept for its unsettled messages
}

// FullReceivers returns the receivers that are at their quota, if messages wait for the address here or at other routers.
func (a *Address) FullReceivers() (list []FullReceiver) {
	if a.retained.Load() == 0 {
		return nil
	}
	la := a.lock()
	defer la.release()
	if la.waits.count == 0 && la.remote.wanted() == 0 {
		return nil
	}
	for _, dest := range la.dests.list {
		if bytes, full := dest.Kept(); full && (dest.isRemote() || dest.credit() > 0) {
			list = append(list, FullReceiver{dest.Link(), bytes})
		}
	}
	return list
}
