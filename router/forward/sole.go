package forward

import (
	"slices"

	"sluice/amqp/transport"
	"sluice/links"
)

// Most wildcards have one receiver. Its messages need no copies, so they take the path of a balanced
// address, in runs. What waits there becomes copies as soon as that no longer fits.

// sole reports whether d takes that path. Behind an incomplete message it does not, so that
// abortStalled sees it wait.
func (m *multicast) sole(d *links.Delivery) bool {
	a := m.a
	_, whole := d.Content.Whole()
	return a.subscriber() != nil && whole && len(a.dests.list) == 1 && a.dests.selective == 0 && a.selection == nil &&
		m.backlog == 0 && len(m.uploads) == 0
}

// endSole moves what waits for the sole receiver to its backlog. M may be nil.
func (m *multicast) endSole(by *transport.Conn) {
	if m == nil || m.a.waits.count == 0 || m.a.subscriber() == nil {
		return
	}
	a, s := m.a, m.a.dests.list[0]
	for a.waits.unstick(nil); a.waits.count > 0; m.backlog++ {
		s.backlog = append(s.backlog, m.copyFor(s, a.waits.next(a.waits.first(nil, nil), by, nil), by))
	}
}

// asCopies turns the messages that s has given back into copies, in their order among the others.
func (m *multicast) asCopies(s *Destination, unsent *links.Unsent, by *transport.Conn) {
	if m == nil || unsent.Len() == 0 {
		return
	}
	if m.endSole(by); len(unsent.Deliveries) == 0 || m.a.subscriber() == nil {
		return
	}
	for _, d := range unsent.Deliveries {
		unsent.Copies = append(unsent.Copies, m.copyFor(s, d, by))
	}
	unsent.Deliveries = nil
	slices.SortStableFunc(unsent.Copies, func(c, o *links.Copy) int { return compareAge(c.Delivery(), o.Delivery()) })
}

func (m *multicast) copyFor(s *Destination, d *links.Delivery, by *transport.Conn) *links.Copy {
	d.Compact()
	c := s.Copy(d, by)
	d.BindAll([]*links.Copy{c}, 1, by)
	m.messages.Add(1)
	m.bytes.Add(d.Size())
	return c
}
