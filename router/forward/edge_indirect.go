package forward

// An edge router learns of remote receivers only while an address has a sender. Anonymous links and exchanges (addresses
// that forward messages to others) are not attached to the addresses that they feed, so a local receiver would get all their
// messages, and remote receivers none. To prevent that, they together count as one indirect sender of an address that has
// local receivers and is not multicast. The jobs of a work queue count in the same way, because they outlast their senders.
//
// Address.indirect is the number of sweeps (one a second) for which the indirect sender still counts, and is guarded by the
// lock of the address. The indirect sender is included in senders.public exactly while that number is not 0.

// indirectSweeps is the number of sweeps for which the indirect sender counts after its last message has left.
const indirectSweeps = 30

// noteIndirectSender is called before messages from an anonymous link or an exchange are enqueued. It takes the lock of the
// address.
func (a *Address) noteIndirectSender() {
	if a.hooks().Beyond == nil || a.multicasts() {
		return
	}
	la := a.lock()
	defer la.release()
	if la.dests.public > 0 {
		la.renewIndirectSender()
	}
}

// renewIndirectSender adds the indirect sender if there is none, and restarts its countdown.
func (a lockedAddress) renewIndirectSender() {
	if a.indirect == 0 {
		a.announceSenders(1)
		a.activate()
	}
	a.indirect = indirectSweeps
}

// sweepIndirectSender advances the countdown, unless messages are queued or jobs are retained for another attempt. It
// removes the indirect sender when the countdown ends, or earlier if the address has no local receiver and keeps no jobs.
func (a lockedAddress) sweepIndirectSender() {
	switch {
	case a.waits.count > 0, a.kind().KeepsJobs() && a.retained.Load() > 0:
	case a.indirect > 1 && (a.dests.public > 0 || a.kind().KeepsJobs()):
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
