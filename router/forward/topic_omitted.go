package forward

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/links"
)

// A router that has had no room to learn a named subscription (lasting.Omissions) cannot make its jobs, and so must not accept the
// events that may match it.
//
// An edge router makes one job of such an event for its overflow subscription, in place of the jobs for the subscriptions that its
// interior router lists. That router then makes the jobs of all named subscriptions, and their combined outcome comes back
// (topic_upstream.go). An interior router has nobody to leave that to. It publishes the event to the subscriptions that it knows, but
// rejects it.
//
// The methods of batchRouter run under the lock of the sender's connection.

var omittedOutcome = messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded,
	"the router has no room to learn all subscriptions to this topic, so some may have missed the message; "+
		"end unused subscriptions, or raise the limit that \"sluice stat problems\" names, which is usually memoryLimit"))

// setOverflow is called when the life of the overflow subscription s has changed, under the lock of its address.
func (t *Topics) setOverflow(s *subscriber) {
	if s.named.exists() {
		t.overflow.Store(s)
	} else {
		t.overflow.CompareAndSwap(s, nil)
	}
}

// omits reports whether the topic may have a named subscription that the router has omitted. The receiver t may be nil.
func (t *Topics) omits(topic string) bool { return t != nil && t.Omissions.MayMatch(topic) }

// noteOmissions records whether an omitted subscription may match the current topic.
func (p *publication) noteOmissions(t *Topics) {
	p.omitting = nil
	if t.omits(p.name) {
		p.omitting = t
	}
}

// serveOmitted handles a single message that may match an omitted subscription, and otherwise goes to the subscriptions in to. It
// returns the delivery and the subscriptions that take their place. The slice is valid until the next call of choose.
func (p *batchRouter) serveOmitted(d *links.Delivery, to []*subscriber) (*links.Delivery, []*subscriber) {
	t := p.omitting
	if overflow := t.overflow.Load(); overflow != nil {
		d.MarkJobsMade()
		isListed := func(s *subscriber) bool { return s.named != nil && s.named.listed.Load() }
		p.chosen = append(slices.DeleteFunc(append(p.chosen[:0], to...), isListed), overflow)
		return d, p.chosen
	}
	(&topicState{Topics: t}).noteLoss(topicAddress(p.name).Key(), 1, lossOmitted).unevaluated.Add(1)
	if d.Presettled() || d.Fetched() { // a broker would delete a rejected message
		return d, to
	}
	fork(d, 2, mayWait)
	rest := d.BranchShare(p.r.Conn())
	d.DropShare(p.r.Conn(), 0, omittedOutcome)
	return rest, to
}
