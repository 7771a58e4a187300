package links

import (
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/settle"
)

// This file lets a fetched message (Delivery.Fetched) wait for a receiver instead of going back to its broker, which may
// count each release towards a delivery limit.
//
// A router at which the message may have to wait keeps a backup: a second Delivery of the same bytes. If
// the message is then released although no receiver has released it, the backup takes its place in the sender's session, and
// can be forwarded later. A receiver's own release is marked (settle.AsRefusal), so that it still reaches the broker.
//
// That router need not be the broker's. So when the broker's link ends or is stopped, its messages are recalled: a request
// follows them from router to router, and they no longer wait.
//
// Backups are guarded by the lock of the sender's connection.

// fetchFlags is the value of the annotation keyFetched. It is 0 without that annotation.
type fetchFlags uint8

const (
	fetchedFlag  fetchFlags = 1 << iota
	backupFlag              // this router or an earlier one keeps a backup
	recalledFlag            // the message was recalled before it was sent
)

// maxGiveBacks is how often a link releases messages that have waited, until as many messages have been accepted. It is well
// below the 20 attempts of a RabbitMQ quorum queue.
const maxGiveBacks = 5

var recallRequest = settle.Modified(false, settle.KeyRecall)

// A backup is the second Delivery of a fetched message. It counts at no link and no address until it is used.
type backup struct {
	d    *Delivery
	wait func(*Delivery)
}

// MayAwaitReceiver reports whether d is a fetched message that may wait for a receiver at this router. It is called under the
// lock of the sender's connection, before d is forwarded.
func (d *Delivery) MayAwaitReceiver() bool {
	if !d.Fetched() || d.Settled() || d.backup != nil || d.isRecalled() {
		return false
	}
	alone := d.parent == nil && d.Shares() == 0 && d.part == nil && d.posting == nil
	return alone && !d.from.gone && d.from.stop == mayGoOn
}

func (d *Delivery) hasBackup() bool { return d.notes.fetch&backupFlag != 0 }

// isFailedProbe reports whether d, which has been released, is an exchange's branch of a message with a backup, and has found no receiver.
// An edge router cannot know that beforehand. The message goes on waiting, so the branch counts as if it had never been made.
func (d *Delivery) isFailedProbe(outcome *messaging.DeliveryState) bool {
	if !d.hasBackup() || (outcome != nil && settle.Has(outcome, settle.KeyRefused)) {
		return false
	}
	return d.original().reentered && d.upstream == upstreamNothing
}

func (d *Delivery) isRecalled() bool {
	return d.notes.fetch&recalledFlag != 0 || d.hasFlag(recalled) || (d.parent != nil && d.parent.isRecalled())
}

// outgoingFetchFlags returns the value of keyFetched for the next router.
func (d *Delivery) outgoingFetchFlags() fetchFlags {
	if d.isRecalled() {
		return d.notes.fetch | fetchedFlag | recalledFlag
	}
	return d.notes.fetch | fetchedFlag
}

// AffordsBackup reports whether the link's connection uses less than a quarter of its memory quota. Backups stay until the
// receivers settle, and at half of the quota they would stop a receiver that settles in batches.
func (r *Receiver) AffordsBackup() bool { return r.holder().Held() < r.holder().Room()/3 }

// KeepBackup arranges for wait to get a backup of the single message d if no receiver takes d. It does nothing if d is
// incomplete. MayAwaitReceiver must be true. The function wait is called under the lock of the sender's connection, and takes
// over a reference.
func (d *Delivery) KeepBackup(wait func(*Delivery)) {
	if !d.arrivedInFull() {
		return
	}
	d.Compact()
	s := d.derive(d.id, true)
	s.booking, s.linkBytesReleased, s.largest = booking{}, true, d.largest
	s.onCredit, s.visited = false, nil // it is routed anew, when d has used up its credit
	d.Content.Share(&s.Content)
	s.Unmeter()
	s.trail = d.trail.branchForLog()
	d.backup = &backup{s, wait}
	d.notes.fetch |= backupFlag
}

func (d *Delivery) dropBackup() {
	d.backup.d.Release()
	d.backup = nil
}

// foundNoReceiver reports whether the outcome in p says that no receiver has taken d, and the sender has heard nothing yet.
func (d *Delivery) foundNoReceiver(p *transport.Disposition) bool {
	released := p.State.Kind == messaging.StateReleased || settle.Has(&p.State, settle.KeyReleased)
	untold := deliveryState(d.state.Load()) == deliveryUnsettled
	return released && untold && p.Settled && !settle.Has(&p.State, settle.KeyRefused)
}

// useBackup puts the backup in the place of d, and passes it to its wait function. The change is posted, because the caller is
// iterating over the session's table.
func (d *Delivery) useBackup() {
	s, wait := d.backup.d, d.backup.wait
	d.backup = nil
	d.retain(1)
	d.from.Conn().PostFunc(d.from.Conn(), func() {
		defer d.Release()
		if d.Settled() {
			s.Release()
			return
		}
		s.updateLog(func(r *logRecord) { r.counts, r.reason = nil, "" }) // the failure of d is not final
		s.state.Store(uint32(deliveryUnsettled))
		s.retain(1) // for the table
		(*tableInsertion)(s).HandlePost(nil)
		s.linkBytesReleased = false
		if !s.singleFrame {
			s.linkBytes.Store(s.Size())
		}
		s.from.bytes.Add(s.Size())
		wait(s)
	})
}

// asOwnOutcome returns an outcome that receivers have given to d in the form in which it is passed on. If a router keeps a
// backup of d, a release is marked as the receivers' own.
func (d *Delivery) asOwnOutcome(outcome messaging.DeliveryState) messaging.DeliveryState {
	if !d.hasBackup() {
		return outcome
	}
	return settle.AsRefusal(outcome)
}

// receiversOutcome applies asOwnOutcome to a disposition for c, unless it comes from a sluice router, which has done so.
func (c *Copy) receiversOutcome(outcome messaging.DeliveryState) messaging.DeliveryState {
	if c.to.peer.Sluice {
		return outcome
	}
	return c.d.asOwnOutcome(outcome)
}

// recall asks the routers that have messages of d, or of its branches, not to let them wait for a receiver any longer. It is
// called under the lock of the sender's connection.
func (d *Delivery) recall() {
	if d.hasFlag(recalled) {
		return
	}
	d.flags.Or(recalled)
	d.postToCopies(d.id, int(d.n), recallRequest)
	var live []*Delivery
	d.mu.Lock()
	for _, b := range d.branches {
		if b.tryRetain() {
			live = append(live, b)
		}
	}
	d.mu.Unlock()
	for _, b := range live {
		b.recall()
		b.Release()
	}
}

// recallFetched recalls the unsettled messages of an auto-link.
func (r *Receiver) recallFetched() {
	if r.peer.isQueue() {
		r.eachUnsettled((*Delivery).recall)
	}
}

// MayGiveBack reports whether n messages that have waited for a receiver may be released for the other consumers of the
// broker's queue, and counts that. The next receiver will probably make the link fetch the same messages again, so this is
// allowed only maxGiveBacks times until the link has had n more messages accepted. It is called under the lock of the link's
// connection.
func (r *Receiver) MayGiveBack(n int) bool {
	m := r.metered
	if m == nil {
		return false
	}
	if r.Counters.Accepted >= m.givenBackUntil {
		m.giveBacks = 0
	}
	if m.giveBacks == maxGiveBacks {
		return false
	}
	m.giveBacks++
	m.givenBackUntil = max(m.givenBackUntil, r.Counters.Accepted+uint64(n))
	return true
}
