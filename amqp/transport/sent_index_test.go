package transport

import (
	"slices"
	"testing"

	"sluice/amqp"
)

// A linkEntry is an unsettled delivery, and its own link.
type linkEntry struct {
	entry
	link
}

type link = Link

func (e *linkEntry) Link() Link { return e }

// A visit to each link reads the table a few times, and not once for each link.
func TestSentOn_IsLinearForAllLinks(t *testing.T) {
	const links, rounds = 500, 3
	s := new(Session)
	s.nextDelivery = 0xFFFFFF00
	want := make(map[Link][]amqp.DeliveryNumber)
	send := func(l Link) { want[l] = append(want[l], s.NextDelivery(l.(*linkEntry))) }
	for range links {
		s.byHandle = append(s.byHandle, &Endpoint{link: new(linkEntry)})
	}
	for range rounds {
		s.Links(send)
	}
	s.Links(func(l Link) {
		if l == s.byHandle[links/2].link { // which the index does not know yet
			send(l)
		}
		var got []amqp.DeliveryNumber
		s.SentOn(l, func(id amqp.DeliveryNumber, n int, _ Unsettled) bool {
			got = append(got, id)
			return n == 1
		})
		if !slices.Equal(got, want[l]) {
			t.Fatalf("a link has the deliveries %v, want %v", got, want[l])
		}
	})
	if s.sent.Len() != 0 || s.sent.steps > 4*links*rounds || s.sentIndex.spans != nil {
		t.Errorf("%d deliveries remain after %d steps, and %d links in the index", s.sent.Len(), s.sent.steps, len(s.sentIndex.spans))
	}
}
