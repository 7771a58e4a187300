package forward

import (
	"iter"

	"sluice/amqp/transport"
	"sluice/links"
)

// This file has the helpers that turn one delivery into several. There are two ways to do that. A batched delivery (several
// similar small messages in one links.Delivery) can be split into its messages. A delivery can also be forked into shares:
// references to the same delivery, one for each address or destination, whose outcomes are combined for the sender.

// split yields d itself if whole is set. Otherwise d must be a batched delivery, and split yields its remaining messages as
// separate deliveries. The caller gives up its reference to d and owns each yielded delivery. It must not end the loop
// early. by is the connection whose lock the caller holds, or nil.
func split(d *links.Delivery, whole bool, by *transport.Conn) iter.Seq[*links.Delivery] {
	return func(yield func(*links.Delivery) bool) {
		if whole {
			yield(d)
			return
		}
		for d.Remaining() > 0 {
			yield(d.NextMessage(by))
		}
		d.Release()
	}
}

// A forkMode says whether fork first copies a message out of the read buffer in which it arrived.
type forkMode bool

const (
	// mayWait copies the message. A queued share would otherwise pin the whole read buffer, and the message cannot be copied
	// once it is shared.
	mayWait forkMode = true
	// asItIs makes no copy. It is for a message that leaves immediately, is streamed, or has already been copied with its
	// batch.
	asItIs forkMode = false
)

// fork turns the caller's reference to d, or its share of it, into n shares. Not every fan-out uses it: a streamed multicast
// message is forked by links.Delivery.BindAll, and an exchange makes a separate Delivery for each target with
// links.Delivery.Branch.
func fork(d *links.Delivery, n int, mode forkMode) {
	if mode == mayWait && d.Shares() == 0 {
		d.Compact()
	}
	d.Fork(n)
}
