package forward

import (
	"strings"
	"sync/atomic"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/filter"
	"sluice/router/internal/subscription"
)

// A subscriber is the hidden address of a subscription: multicast for a wildcard, balanced for a
// shared one. It is in the index of Topics while it has a destination.
type subscriber struct {
	a      *Address
	spec   subscription.Spec
	filter *filter.Filter // of a shared subscription; the receivers of others have their own

	audience extent // where its messages may come from; changed under both a.mu and Topics.mu

	matched, unmatched atomic.Uint64
	selects            atomic.Bool // its receivers have selectors
	lag                lag         // of a shared subscription
}

// newSubscriber returns nil unless a is a valid hidden address.
func newSubscriber(a *Address) *subscriber {
	spec, ok := subscription.ParseKey(a.Key)
	if !ok {
		return nil
	}
	f, err := filter.Decode(spec.Filter)
	if err != nil {
		return nil
	}
	return &subscriber{a: a, spec: spec, filter: f}
}

// subscriber is nil for all but hidden addresses.
func (a *Address) subscriber() *subscriber {
	if a.topic == nil {
		return nil
	}
	return a.topic.subscriber
}

// wordBytes is about what one word of a pattern takes in the index.
const wordBytes = 320

// size estimates the memory of a subscription beyond that of an ordinary address. S may be nil.
func (s *subscriber) size() int64 {
	if s == nil {
		return 0
	}
	bytes := 3*len(s.a.Key) + s.filter.Size() // the key, the name in the table, and the spec
	if source := s.spec.Source(); subscription.IsPattern(source) {
		bytes += (strings.Count(source, "/") + strings.Count(source, ".") + 1) * wordBytes
	}
	return int64(bytes)
}

func (s *subscriber) shared() bool { return s.spec.Share != "" }

func (a *Address) isWildcard() bool { return a.subscriber() != nil && !a.subscriber().shared() }

// Published counts the messages that this router has passed to a hidden address from its topics, and
// those that the filter of a shared subscription has kept from it.
func (a *Address) Published() (matched, unmatched uint64) {
	if s := a.subscriber(); s != nil {
		return s.matched.Load(), s.unmatched.Load()
	}
	return 0, 0
}

// destinationsChanged updates the index, under the lock of the address.
func (s *subscriber) destinationsChanged() {
	if s == nil {
		return
	}
	audience := s.a.sides.extent()
	if s.shared() && audience.sides > 0 {
		audience = extent{sides: 2} // its messages may go back to their edge router
	}
	if audience == s.audience {
		return
	}
	t := s.a.topic
	t.mu.Lock()
	defer t.mu.Unlock()
	if s.audience.sides == 0 {
		t.index.Add(&s.spec, s)
		t.bytes += s.size()
	} else if audience.sides == 0 {
		t.index.Remove(&s.spec)
		t.bytes -= s.size()
	}
	s.audience = audience
	t.schedule()
}

// redirect addresses a message of a topic to subscriptions, of which s is one.
func (s *subscriber) redirect(d *links.Delivery, topic string) {
	d.Redirect(s.a.known, topic)
	d.Origin = 0
}

// own returns a message that has been redirected, or a branch of it, as one of this subscription alone.
func (s *subscriber) own(d *links.Delivery) *links.Delivery {
	if s.shared() {
		d.Side = nil // it may go back to its edge router
	}
	return d
}

// tooCostly counts a message that the filter could not decide as lost, and ends the links of the
// receivers at this router.
func (s *subscriber) tooCostly(by *transport.Conn) {
	s.a.Stats.DroppedFailed.Add(1)
	s.a.EndSubscription(filter.ErrSteps, by)
}

// EndSubscription closes the links of this router's clients with an error, if the address is a hidden one.
func (a *Address) EndSubscription(err *amqp.Error, by *transport.Conn) {
	if a.subscriber() == nil {
		return
	}
	for _, d := range a.destinations() {
		if !d.far() && d.side == nil {
			d.Link().Fail(err, by)
		}
	}
}
