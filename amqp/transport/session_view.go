package transport

import "sluice/amqp"

// Unsettled calls f for the deliveries of the session that are not settled, in
// both directions: for n of them at a time.
func (s *Session) Unsettled(f func(n int, u Unsettled)) {
	each := func(_ amqp.DeliveryNumber, n int, u Unsettled) bool {
		f(n, u)
		return false
	}
	s.sent.All(each)
	s.received.All(each)
}

// OldestSent is the outgoing delivery that has been unsettled for longest, nil if
// there is none.
func (s *Session) OldestSent() Unsettled { return s.sent.Oldest() }

// AllSent calls f for each range of n outgoing deliveries, from id on, that are not settled.
func (s *Session) AllSent(f func(id amqp.DeliveryNumber, n int, u Unsettled)) {
	s.sent.All(func(id amqp.DeliveryNumber, n int, u Unsettled) bool {
		f(id, n, u)
		return false
	})
}
