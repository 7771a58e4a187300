package forward

// An edge router hears of remote receivers only while an address has a sender. Anonymous links and exchanges are not
// attached to the addresses that they feed, so together they count as one sender wherever a local worker would otherwise
// get all their messages. So do the jobs of a work queue, which outlast their senders.

// indirectSweeps is for how many sweeps they count after their last message has left.
const indirectSweeps = 30

// noteIndirectSender is called, under no lock, before such messages are enqueued.
func (a *Address) noteIndirectSender() {
	if a.hooks.Beyond == nil || a.multicasts() {
		return
	}
	la := a.lock()
	defer la.mu.Unlock()
	if la.dests.public > 0 {
		la.renewIndirectSender()
	}
}

func (a lockedAddress) renewIndirectSender() {
	if a.indirect == 0 {
		a.announceSenders(1)
		a.activate()
	}
	a.indirect = indirectSweeps
}

func (a lockedAddress) sweepIndirectSender() {
	switch {
	case a.waits.count > 0, a.keepsJobs() && a.retained.Load() > 0:
	case a.indirect > 1 && (a.dests.public > 0 || a.keepsJobs()):
		a.indirect--
	default:
		a.endIndirectSender()
	}
}

func (a lockedAddress) endIndirectSender() {
	if a.indirect > 0 {
		a.indirect = 0
		a.announceSenders(-1)
	}
}
