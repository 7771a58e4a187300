package totalorder

import "slices"

// A Turnstile is the sequencer of one address. It admits streams (streamed messages with several destinations) to the
// address's receivers in the order of their sequence numbers, with the stream id as the tie-breaker.
//
// A stream calls Enter, Bid and Commit, waits until its ticket is Due, and then calls Use and finally Leave. The final
// number is normally the highest bid of all the stream's sequencers, so a number can rise between Bid and Commit. A ticket
// is therefore due only if its number is final and no other blocking ticket, final or not, comes before it. A stream that
// enters late, after the bids have been collected, may get a final number below its bid, and is then out of order.
//
// The zero value is an empty sequencer. It is not safe for concurrent use.
type Turnstile[T any] struct {
	clock   uint64       // logical clock: the highest number proposed or committed since the last reset
	tickets []*Ticket[T] // one for each stream that has entered and not left
}

// A Ticket is the entry of one stream in a Turnstile.
type Ticket[T any] struct {
	Holder T      // for the caller's use
	ID     uint64 // id of the stream

	number uint64 // the proposed or final sequence number; 0 before Bid
	state  ticketState
}

type ticketState uint8

const (
	unnumbered ticketState = iota // has not bid, and blocks no other ticket
	proposed                      // blocks higher numbers, and its own number may still rise
	final                         // blocks higher numbers, and becomes due when it is the lowest
	kept                          // a placeholder: blocks higher numbers for a stream that may come back with a new ticket
	used                          // has been admitted, and only keeps the clock from being reset
)

func (k *Ticket[T]) blocks() bool { return k.state == proposed || k.state == final || k.state == kept }

// before reports whether k is ahead of o. The new ticket of a stream that has come back is ahead of its own placeholder.
func (k *Ticket[T]) before(o *Ticket[T]) bool {
	if k.number == o.number && k.ID == o.ID {
		return o.state == kept
	}
	return k.number < o.number || (k.number == o.number && k.ID < o.ID)
}

// Has reports whether the stream with this id has a ticket here that is neither used nor a placeholder.
func (t *Turnstile[T]) Has(id uint64) bool {
	return slices.ContainsFunc(t.tickets, func(k *Ticket[T]) bool { return k.ID == id && k.state < kept })
}

// Enter adds a ticket, which blocks no other ticket until Bid or Commit is called for it.
func (t *Turnstile[T]) Enter(k *Ticket[T]) { t.tickets = append(t.tickets, k) }

// Bid proposes a number for k that is higher than all numbers here so far, and returns it. A ticket that has a number keeps
// it.
func (t *Turnstile[T]) Bid(k *Ticket[T]) uint64 {
	if k.state == unnumbered {
		t.clock++
		k.number = t.clock
		k.state = proposed
	}
	return k.number
}

// Commit gives k its final number, unless k has been used. Later bids will be higher than that number.
func (t *Turnstile[T]) Commit(k *Ticket[T], number uint64) {
	if k.state != used {
		k.number, k.state, t.clock = number, final, max(t.clock, number)
	}
}

// Due returns the ticket whose stream may be admitted now, or nil if there is none. The ticket stays due until Use, Keep or
// Leave is called for it.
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

// Use marks k as used, so that the next stream can become due.
func (t *Turnstile[T]) Use(k *Ticket[T]) { k.state = used }

// Keep turns k into a placeholder. Later streams wait behind it until Leave is called, although its stream has gone
// elsewhere. That stream may enter again with a new ticket.
func (t *Turnstile[T]) Keep(k *Ticket[T]) { k.state = kept }

// Leave removes the ticket of a stream that has ended or moved. The clock is reset when no numbered ticket remains.
func (t *Turnstile[T]) Leave(k *Ticket[T]) {
	k.state = used
	t.tickets = slices.DeleteFunc(t.tickets, func(o *Ticket[T]) bool { return o == k })
	if !slices.ContainsFunc(t.tickets, func(o *Ticket[T]) bool { return o.number != 0 }) {
		t.clock = 0
	}
}
