package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
)

// An edge router leaves its shared subscriptions to the interior router (publish.go). If the uplink goes while
// a message waits for it, the edge router serves them itself after all.

// A republication is such a message. It is published under the lock of its sender's connection.
type republication struct {
	at *Address // the topic, or an address that leads up
	entry
	topics *Topics
}

// republish takes an entry that was for the uplink, and reports whether it did. It is called under no lock of
// the address.
func (a *Address) republish(e entry, by *transport.Conn) bool {
	if e.d.Audience != links.Delegated || a.topics() == nil || a.subscriber() != nil {
		return false
	}
	sender := e.d.From().Conn()
	sender.Post(transport.Post{To: &republication{a, e, a.topics()}})
	if by != sender {
		links.Kick(sender)
	}
	return true
}

// delegates reports whether d, a message of the address, has to go up for shared subscriptions here.
func (a *Address) delegates(d *links.Delivery) bool {
	return d.Audience == links.Delegated && a.isTopic()
}

// missedUplink has a branch of d republished, because d goes only to receivers here after all. It leaves the
// caller with a share of d, which must be forkable, and is called under the lock of the address.
func (a *Address) missedUplink(d *links.Delivery, by *transport.Conn) {
	if d.Shares() == 0 {
		d.Compact()
	}
	d.Fork(2, false)
	a.dropLater(newEntry(d.NextBranch(by)), causeNoReceiver)
}

// HandlePost implements transport.PostHandler.
func (r *republication) HandlePost(*transport.Post) {
	a, d, from := r.at, r.d, r.d.From()
	if why, is := useless(d, from.Conn()); is {
		a.drop(r.entry, why, from.Conn())
		return
	}
	name := a.topicOf(d)
	if r.kind != ownedEntry {
		d.Fork(2, false)
		if d = d.NextBranch(from.Conn()); r.kind == shareEntry && r.next() > 0 { // these have gone up
			d.SkipUnmatched(r.next(), from.Conn())
		}
		a.drop(r.entry, causeReceiverLeft, from.Conn())
	}
	d.Displace(from.Conn())
	d.Audience = nil
	p := newDispatcher(from, r)
	if p.matchShared(r.topics, name); !r.topics.isConfigured(name) { // its receivers have not had their copy either
		own := r.topics.Acquire(topicAddress(name))
		defer own.Forsake()
		p.own, p.ownSide = own, r.topics.beyond.Side()
	}
	p.publishMatched(r.topics.unlinked, []*links.Delivery{d})
	p.close()
}

// topics is nil for an address that has nothing to do with them.
func (a *Address) topics() *Topics {
	if x := a.implicit(); x != nil {
		return x.Topics
	}
	if a.topic != nil {
		return a.topic.Topics
	}
	return nil
}

// isConfigured tells a configured topic from an implicit one.
func (t *Topics) isConfigured(name string) bool {
	return t.Treatment == nil || t.Treatment(topicAddress(name)).Topic
}

// topicOf returns the topic of a delegated message.
func (a *Address) topicOf(d *links.Delivery) string {
	if a.Key[0] == byte(address.Mobile) {
		return a.Key[2:]
	}
	return address.Trim(string(d.To()))
}

// takesUp reports whether d waits at the address only for the uplink. A multicast address has a lane for that.
func (a *Address) takesUp(d *links.Delivery) bool {
	if a.Key[0] != byte(address.Mobile) {
		return a.topic != nil
	}
	return d.Audience == links.Delegated && a.multicast == nil && a.subscriber() == nil
}

// countLostUpward counts n messages that were lost on their way up. For the subscriptions at other routers they
// count at the topic, as they do for those with filters here, since they may not be readable any more.
func (a *Address) countLostUpward(d *links.Delivery, n int, why lossCause) {
	t := a.topics()
	if t == nil {
		return
	}
	name := a.topicOf(d)
	var p publication
	if p.matchShared(t, name); d.Audience == links.Delegated {
		for _, s := range p.plain {
			s.a.countLoss(n, why)
		}
	} else if isTopic := len(p.groups) > 0 || t.isConfigured(name); !isTopic {
		return
	}
	(&topicState{Topics: t}).countLoss(topicAddress(name).Key(), n, why)
}

// fed implements origin. The link has given credit for the message already.
func (*republication) fed(*links.Receiver, *Address) {}

// sendUp implements origin.
func (*republication) sendUp(_ *dispatcher, _ *Address, batch []*links.Delivery) []*links.Delivery {
	return batch
}

// matchShared is match for the shared subscriptions alone.
func (p *publication) matchShared(t *Topics, name string) {
	p.begin(name, nil)
	implicit := !t.isConfigured(name)
	t.mu.RLock()
	defer t.mu.RUnlock()
	p.groups = t.matching(p.groups[:0], name, implicit)
	for _, g := range p.groups {
		p.take(g)
	}
}
