package transport

import "sluice/amqp"

// A session keeps the unsettled outgoing deliveries of all its links in one Table, so finding those of one link means reading the
// whole table. Doing that for each link would take quadratic time under the connection's lock. While the links are visited one after
// the other, the session therefore reads the table once, and keeps the result until the visit ends.

// minIndexedLinks is the number of links from which the index is cheaper than reading the table for each.
const minIndexedLinks = 8

// An idSpan is the delivery-ids from first to last.
type idSpan struct{ first, last amqp.DeliveryNumber }

// A sentIndex locates the unsettled outgoing deliveries of each link. It may name deliveries that have been settled since.
type sentIndex struct {
	spans  map[Link][]idSpan   // nil until SentOn needs it
	next   amqp.DeliveryNumber // the session's next delivery-id when spans was built
	visits int32               // loops over the session's links that are in progress
}

func (x *sentIndex) beginVisit() { x.visits++ }

func (x *sentIndex) endVisit() {
	x.visits--
	if x.visits == 0 {
		x.spans = nil
	}
}

// build indexes the table, whose next delivery-id is next.
func (x *sentIndex) build(sent *Table, next amqp.DeliveryNumber) {
	x.spans = make(map[Link][]idSpan)
	x.next = next
	sent.All(func(id amqp.DeliveryNumber, n int, u Unsettled) bool {
		link := u.Link()
		last := id + amqp.DeliveryNumber(n-1)
		spans := x.spans[link]
		if k := len(spans) - 1; k >= 0 && spans[k].last+1 == id {
			spans[k].last = last
		} else {
			x.spans[link] = append(spans, idSpan{id, last})
		}
		return false
	})
}

// SentOn calls f for the unsettled outgoing deliveries of a link, and forgets those for which it returns true.
func (s *Session) SentOn(l Link, f func(id amqp.DeliveryNumber, n int, u Unsettled) bool) {
	x := &s.sentIndex
	if x.visits == 0 || len(s.byHandle) < minIndexedLinks {
		s.sent.All(func(id amqp.DeliveryNumber, n int, u Unsettled) bool { return u.Link() == l && f(id, n, u) })
		return
	}
	if x.spans == nil || x.next != s.nextDelivery {
		x.build(&s.sent, s.nextDelivery)
	}
	for _, span := range x.spans[l] {
		s.sent.Range(span.first, span.last, f)
	}
}
