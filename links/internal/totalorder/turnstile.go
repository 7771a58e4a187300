package totalorder

import "slices"

// A Turnstile lets streams pass to the receivers of one address, in the order of their numbers. The zero
// value is empty.
type Turnstile[T any] struct {
	clock   uint64
	tickets []*Ticket[T] // of the streams that are incomplete here
}

// A Ticket is the place of a stream at a Turnstile.
type Ticket[T any] struct {
	Holder T
	ID     uint64 // of the stream

	number uint64
	state  ticketState
}

type ticketState uint8

const (
	unnumbered ticketState = iota // is in nobody's way
	proposed                      // blocks higher numbers, and its own may rise
	final                         // blocks higher numbers
	kept                          // likewise, for a stream that has left and may come back with another ticket
	used                          // has passed, and only keeps the clock from being reset
)

func (k *Ticket[T]) blocks() bool { return k.state == proposed || k.state == final || k.state == kept }

func (k *Ticket[T]) before(o *Ticket[T]) bool {
	if k.number == o.number && k.ID == o.ID {
		return o.state == kept
	}
	return k.number < o.number || k.number == o.number && k.ID < o.ID
}

// Has reports whether a stream is here, and has not used its ticket yet.
func (t *Turnstile[T]) Has(id uint64) bool {
	return slices.ContainsFunc(t.tickets, func(k *Ticket[T]) bool { return k.ID == id && k.state < kept })
}

// Enter adds a ticket.
func (t *Turnstile[T]) Enter(k *Ticket[T]) { t.tickets = append(t.tickets, k) }

// Bid proposes a number that is higher than all so far.
func (t *Turnstile[T]) Bid(k *Ticket[T]) uint64 {
	if k.state == unnumbered {
		t.clock++
		k.number, k.state = t.clock, proposed
	}
	return k.number
}

// Commit makes a number final.
func (t *Turnstile[T]) Commit(k *Ticket[T], number uint64) {
	if k.state != used {
		k.number, k.state, t.clock = number, final, max(t.clock, number)
	}
}

// Due returns the ticket whose stream may pass; nil if there is none. It stays due until Use, Keep or Leave.
func (t *Turnstile[T]) Due() (first *Ticket[T]) {
	for _, k := range t.tickets {
		if k.blocks() && (first == nil || k.before(first)) {
			first = k
		}
	}
	if first == nil || first.state != final {
		return nil
	}
	return first
}

// Use lets the next stream pass.
func (t *Turnstile[T]) Use(k *Ticket[T]) { k.state = used }

// Keep has later streams wait until Leave, although the stream of k has left. That one may enter again.
func (t *Turnstile[T]) Keep(k *Ticket[T]) { k.state = kept }

// Leave removes the ticket of a stream that has ended or moved.
func (t *Turnstile[T]) Leave(k *Ticket[T]) {
	k.state = used
	t.tickets = slices.DeleteFunc(t.tickets, func(o *Ticket[T]) bool { return o == k })
	if !slices.ContainsFunc(t.tickets, func(o *Ticket[T]) bool { return o.number != 0 }) {
		t.clock = 0
	}
}
