package forward

import (
	"maps"
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// uploading tells whether abortStalled has anything to look at. The destinations of an idle address
// are not touched.
func (a lockedAddress) uploading() bool {
	if a.senders.streamed {
		a.senders.streamed = a.waits.count > 0 || a.streams != nil ||
			a.replies != nil && len(a.replies.uploads) > 0 || slices.ContainsFunc(a.dests.list, func(d *Destination) bool { return d.Load() > 0 })
	}
	return a.senders.streamed
}

// watchesStalls tells whether messages of the address may have a stall timeout. At a subscription they
// have that of their topic.
func (a lockedAddress) watchesStalls() bool { return a.StallTimeout > 0 || a.subscriber() != nil }

// setStallTimeout gives a stream the timeout of its topic, whichever subscriptions it goes to.
func (t *Topics) setStallTimeout(u links.Upload, topic string) {
	if t.Treatment != nil {
		u.SetStallTimeout(t.stallTimeout(topic))
	}
}

func (t *Topics) stallTimeout(topic string) int64 {
	return t.Treatment(topicAddress(topic)).StallTimeout
}

// abortStalled aborts half-sent messages that have made no progress for StallTimeout while others wait
// for their receivers. It is called under no lock.
func (a *Address) abortStalled(now int64) {
	if a.multicasts() {
		return // see sweepStreams
	}
	if a.replies != nil {
		a.releaseBlockedReplies(now)
	}
	la := a.lock()
	waiting := la.awaited()
	var blocked []*links.Sender
	for _, d := range la.dests.list {
		if d.Partial() && (waiting || d.Pending() > 0) {
			blocked = append(blocked, d.Link())
		}
	}
	la.mu.Unlock()
	for _, s := range blocked {
		var u links.Upload
		var awaited bool
		s.Conn().Do(func(*transport.Conn) { u, awaited = s.Awaited() })
		if awaited {
			u.From.Conn().Do(func(*transport.Conn) { a.abortIfStalled(u, now) })
		}
	}
}

// awaited tells whether messages wait for any of the destinations, here or at other routers.
func (a lockedAddress) awaited() bool {
	return a.waits.count > 0 || a.waits.edges.pending() > 0 || a.remote.expects()
}

// stallTimeout is called under no lock of the address.
func (a *Address) stallTimeout() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.StallTimeout
}

func (a *Address) abortIfStalled(u links.Upload, now int64) {
	if timeout := u.StallTimeout(a.stallTimeout()); timeout > 0 && u.AbortIfStalled(now, timeout) {
		a.reportAbort(u)
	}
}

func (a *Address) reportAbort(u links.Upload) {
	name := knownName(a.Key)
	if s := a.subscriber(); s != nil {
		name = s.spec.Source()
	}
	if a.hooks.Stalled != nil {
		a.hooks.Stalled(u.From, name)
	}
}

// sweepStreams applies the deadlines of the incomplete messages that fork, and forgets those that have ended.
// It is called under no lock.
func (a *Address) sweepStreams(x *streams, now int64) {
	la := a.lock()
	list, blocks, timeout := slices.Collect(maps.Values(x.uploads)), la.blocksOthers(), la.StallTimeout
	la.mu.Unlock()
	var ended, stranded []*upload
	for _, u := range list {
		u.From.Conn().Do(func(*transport.Conn) {
			if timeout := u.StallTimeout(timeout); timeout > 0 && (u.Expire(now, timeout) || blocks && u.AbortIfStalled(now, timeout)) {
				a.reportAbort(u.Upload)
			}
			if !u.Active() {
				ended = append(ended, u)
				return
			}
			// Usually a worker begins it within a round trip, so it counts from the second sweep on.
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

// blocksOthers reports whether messages may wait behind a stream that forks. This router cannot tell whether
// they do at others, and assumes so. At a receiver of a balanced address, abortStalled knows.
func (a lockedAddress) blocksOthers() bool {
	if a.dests.selective > 0 || !a.multicasts() {
		return a.dests.selective > 0
	}
	messages, _ := a.waits.load()
	return messages > 1 || slices.ContainsFunc(a.dests.list, func(s *Destination) bool { return s.Pending() > 0 })
}

// releaseBlockedReplies frees the links of services from large replies that the client does not take. Its
// next ones are released at once for a while, or each would block the service as long.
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

// uploads are messages that were incomplete when they came. They are guarded by the lock of the address.
type uploads = map[*links.Receiver]links.Upload

// eachUpload calls f under the lock of each one's connection, and forgets those that have ended.
func (a *Address) eachUpload(all *uploads, f func(links.Upload)) {
	a.mu.Lock()
	list := slices.Collect(maps.Values(*all))
	a.mu.Unlock()
	for _, u := range list {
		u.From.Conn().Do(func(*transport.Conn) {
			f(u)
			a.mu.Lock()
			defer a.mu.Unlock()
			if (*all)[u.From] == u && !u.Active() {
				delete(*all, u.From)
			}
		})
	}
}
