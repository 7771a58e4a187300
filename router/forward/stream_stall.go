package forward

import (
	"maps"
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
)

// A message that is forwarded before it is complete (a streamed message, or upload) blocks its outgoing links until its
// sender finishes it. This file aborts such a message when it has made no progress for the stall timeout
// (Treatment.StallTimeout) and other messages may be waiting for it. It also frees a service from a large reply that its
// client does not read.
//
// The periodic sweep checks these timeouts. The state of such a message is guarded by the lock of its sender's connection,
// which must not be taken under the lock of the address. So a sweep collects its candidates under the lock of the address,
// releases that, and then visits the connections. Times and durations are in nanoseconds.

// uploading reports whether the address may have an incomplete message, so that abortStalled has to run. It clears
// senders.streamed once no message is left. The destinations are examined only while that flag is set.
func (a lockedAddress) uploading() bool {
	if a.senders.streamed {
		hasReplyUploads := a.replies != nil && len(a.replies.uploads) > 0
		queuedOrStreaming := a.waits.count > 0 || a.streams != nil || hasReplyUploads
		a.senders.streamed = queuedOrStreaming || slices.ContainsFunc(a.dests.list, func(d *Destination) bool { return d.Load() > 0 })
	}
	return a.senders.streamed
}

// watchesStalls reports whether messages of the address may have a stall timeout. At a subscription they have the timeout of
// their topic.
func (a lockedAddress) watchesStalls() bool { return a.StallTimeout > 0 || a.subscriber() != nil }

// setStallTimeout gives an incomplete message the stall timeout of its topic, whichever subscriptions it goes to.
func (t *Topics) setStallTimeout(u links.Upload, topic string) {
	if t.Treatment != nil {
		u.SetStallTimeout(t.stallTimeout(topic))
	}
}

func (t *Topics) stallTimeout(topic string) int64 {
	return t.Treatment(topicAddress(topic)).StallTimeout
}

// abortStalled aborts the half-sent messages that have made no progress for the stall timeout, while other messages wait for
// their receivers. It is called under no lock.
func (a *Address) abortStalled(now int64) {
	if a.multicasts() {
		return // Address.sweepStreams handles these
	}
	if a.replies != nil {
		a.releaseBlockedReplies(now)
	}
	la := a.lock()
	waiting := la.hasWaitingMessages()
	var blocked []*links.Sender
	for _, d := range la.dests.list {
		if d.Partial() && (waiting || d.Pending() > 0) {
			blocked = append(blocked, d.Link())
		}
	}
	la.release()
	for _, s := range blocked {
		var u links.Upload
		var awaited bool
		s.Conn().Do(func(*transport.Conn) { u, awaited = s.Awaited() })
		if awaited {
			u.From.Conn().Do(func(*transport.Conn) { a.abortIfStalled(u, now) })
		}
	}
}

// hasWaitingMessages reports whether messages wait for any of the destinations, here or at other routers.
func (a lockedAddress) hasWaitingMessages() bool {
	return a.waits.count > 0 || a.waits.edges.pending() > 0 || a.remote.expectsRemoteMessages()
}

// stallTimeout returns the stall timeout of the address. It takes the lock of the address.
func (a *Address) stallTimeout() int64 { return a.Control().Treatment().StallTimeout }

// abortIfStalled aborts u if it has exceeded its stall timeout. It is called under the lock of the sender's connection.
func (a *Address) abortIfStalled(u links.Upload, now int64) {
	if timeout := u.StallTimeout(a.stallTimeout()); timeout > 0 && u.AbortIfStalled(now, timeout) {
		a.reportAbort(u)
	}
}

// reportAbort notifies Hooks.Stalled that u was aborted. For a subscription it names the topic or pattern, rather than the
// subscription's internal address.
func (a *Address) reportAbort(u links.Upload) {
	name := knownName(a.Key)
	if s := a.subscriber(); s != nil {
		name = s.spec.Source()
	}
	if a.hooks().Stalled != nil {
		a.hooks().Stalled(u.From, name)
	}
}

// sweepStreams applies the deadlines of the incomplete messages that have several destinations (stream_order.go), and
// forgets those that have ended. It also finds and recalls the stranded ones, which have their sequence number but no
// worker, and discards x when it is empty. It is called under no lock.
func (a *Address) sweepStreams(x *streams, now int64) {
	la := a.lock()
	list := slices.Collect(maps.Values(x.uploads))
	blocks := la.blocksOthers()
	timeout := la.StallTimeout
	la.release()
	var ended, stranded []*upload
	for _, u := range list {
		u.From.Conn().Do(func(*transport.Conn) {
			timeout := u.StallTimeout(timeout)
			if d := u.ReviewDisplaced(a, now, timeout); d != nil {
				a.giveUpDisplaced(d)
			}
			if timeout > 0 && (u.Expire(now, timeout) || (blocks && u.AbortIfStalled(now, timeout))) {
				a.reportAbort(u.Upload)
			}
			if !u.Active() {
				ended = append(ended, u)
				return
			}
			// A worker usually begins the message within a round trip, so it counts as stranded only from the second sweep
			// on.
			before := u.wasStranded
			u.wasStranded = !a.multicasts() && u.Stranded(a)
			if u.wasStranded && before {
				stranded = append(stranded, u)
			}
		})
	}
	la = a.lock()
	defer la.unlock(nil)
	for _, u := range ended {
		if x.uploads[u.From] == u {
			delete(x.uploads, u.From)
		}
	}
	x.stranded = stranded
	if len(x.uploads) == 0 && len(x.claims) == 0 && x.waiting == 0 && la.streams == x {
		la.streams = nil
	}
	if len(stranded) > 0 && la.dests.partners > 0 {
		la.useRemote().ensureDemand()
	}
	la.recallStranded(nil)
}

// displacedOutcome is for a streamed message that is given up because it has lost its position in the order. After any other
// outcome, a previous router would try again, and stop the stream once more.
var displacedOutcome = messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded, "the message %s; send it again", lossDisplaced))

// giveUpDisplaced ends such a message at this address, if it is queued or has been relayed. It is called under the lock of the
// sender's connection.
func (a *Address) giveUpDisplaced(d *links.Delivery) {
	// The router that answers for a subscription's message counts its loss, but takes a rejection for a worker's decision, unless
	// the message is pre-settled.
	outcome, uncounted := displacedOutcome, !d.Presettled()
	if a.answersFor(d) {
		outcome, uncounted = messaging.Modified(true, false, nil), false
	}
	if ended := d.CutRelay(outcome) || a.dropDisplaced(d); ended && uncounted {
		a.countLoss(1, lossDisplaced)
	}
}

// dropDisplaced drops d if it is queued, and reports whether it was.
func (a *Address) dropDisplaced(d *links.Delivery) (found bool) {
	by := d.From().Conn()
	la := a.lock()
	defer la.unlock(by)
	for q := range la.allQueues {
		found = la.dropIf(q, causeDisplaced, func(other *links.Delivery) bool { return other == d }) > 0 || found
	}
	la.watermark(by)
	return found
}

// blocksOthers reports whether other messages may be waiting behind a streamed message that has several destinations. This
// router cannot know that for other routers, and assumes so. For the local receivers of a balanced or closest address,
// abortStalled makes that decision instead.
func (a lockedAddress) blocksOthers() bool {
	if a.dests.sides.selective > 0 || !a.multicasts() {
		return a.dests.sides.selective > 0
	}
	messages, _ := a.waits.load()
	return messages > 1 || slices.ContainsFunc(a.dests.list, func(dest *Destination) bool { return dest.Pending() > 0 })
}

// releaseBlockedReplies releases the large replies that the client has not taken for the stall timeout, which frees the
// links of the services that send them. The client's next large replies are released at once for the same period, or each
// would block a service as long.
func (a *Address) releaseBlockedReplies(now int64) {
	r := a.replies
	timeout := a.stallTimeout()
	a.eachUpload(&r.uploads, func(u links.Upload) {
		if u.Blocked(now, timeout) {
			r.blockedUntil.Store(now + timeout)
			u.Release()
		}
	})
}

// uploads holds, for each incoming link, a message that was incomplete when it arrived. It is guarded by the lock of the
// address.
type uploads = map[*links.Receiver]links.Upload

// eachUpload calls f for each upload, under the lock of its sender's connection, and forgets the uploads that have ended. It
// is called under no lock.
func (a *Address) eachUpload(all *uploads, f func(links.Upload)) {
	a.mu.Lock()
	list := slices.Collect(maps.Values(*all))
	a.release()
	for _, u := range list {
		u.From.Conn().Do(func(*transport.Conn) {
			f(u)
			a.mu.Lock()
			defer a.release()
			if (*all)[u.From] == u && !u.Active() {
				delete(*all, u.From)
			}
		})
	}
}
