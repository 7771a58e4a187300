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
}

// republish takes an entry that was for the uplink, and reports whether it did. It is called under no lock of
// the address.
func (a *Address) republish(e entry, by *transport.Conn) bool {
	if e.d.Audience != links.Delegated || a.topic == nil || a.subscriber() != nil {
		return false
	}
	sender := e.d.From().Conn()
	sender.Post(transport.Post{To: &republication{a, e}})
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
	p.matchShared(a.topic.Topics, name)
	p.publishMatched(a.topic.unlinked, []*links.Delivery{d})
	p.close()
}

// topicOf returns the topic of a delegated message.
func (a *Address) topicOf(d *links.Delivery) string {
	if a.isTopic() {
		return a.topic.name
	}
	return address.Trim(string(d.To()))
}

// countDelegated counts n messages that were lost beyond the uplink. They cannot be read any more, so for
// subscriptions with filters they count at the topic.
func (a *Address) countDelegated(d *links.Delivery, n int, why lossCause) {
	if a.topic == nil {
		return
	}
	var p publication
	p.matchShared(a.topic.Topics, a.topicOf(d))
	for _, s := range p.plain {
		s.a.countLoss(n, why)
	}
	if len(p.filtered) > 0 && a.isTopic() {
		a.countLoss(n, why)
	}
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
	t.mu.RLock()
	defer t.mu.RUnlock()
	p.groups = t.index.Match(p.groups[:0], name)
	for _, g := range p.groups {
		p.take(g)
	}
}
