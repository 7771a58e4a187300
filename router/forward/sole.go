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

// takeSole turns what waits for the sole receiver into copies. M may be nil.
func (m *multicast) takeSole(by *transport.Conn) (s *Destination, copies []*links.Copy) {
	if m == nil || m.a.waits.count == 0 || m.a.subscriber() == nil {
		return nil, nil
	}
	a := m.a
	s = a.dests.list[0]
	for a.waits.unstick(nil); a.waits.count > 0; {
		copies = append(copies, m.copyFor(s, a.waits.next(a.waits.first(nil, nil), by, nil), by))
	}
	return s, copies
}

// endSole sends what waits for the sole receiver down the path of copies. The caller flushes.
func (m *multicast) endSole(by *transport.Conn) {
	s, copies := m.takeSole(by)
	for _, c := range copies {
		m.place(s, c, by)
	}
}

// parkSole is endSole for a receiver that must get nothing now, because it leaves or older messages
// come back. The caller empties or moves the backlog.
func (m *multicast) parkSole(by *transport.Conn) {
	if s, copies := m.takeSole(by); s != nil {
		s.backlog = append(s.backlog, copies...)
		m.backlog += len(copies)
	}
}

// asCopies turns the messages that s has given back into copies, in their order among the others.
func (m *multicast) asCopies(s *Destination, unsent *links.Unsent, by *transport.Conn) {
	if m == nil || unsent.Len() == 0 {
		return
	}
	if m.parkSole(by); len(unsent.Deliveries) == 0 || m.a.subscriber() == nil {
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
