package forward

import (
	"iter"

	"sluice/amqp/transport"
	"sluice/links"
)

// split yields d if whole is set, and otherwise the messages of its run one by one. The caller gives up d,
// and has to take everything that is yielded.
func split(d *links.Delivery, whole bool, by *transport.Conn) iter.Seq[*links.Delivery] {
	return func(yield func(*links.Delivery) bool) {
		if whole {
			yield(d)
			return
		}
		for d.Left() > 0 {
			yield(d.Next(by))
		}
		d.Release()
	}
}

// A forkMode says whether a message is first copied out of the buffer that it was read into.
type forkMode bool

const (
	mayWait forkMode = true  // it would pin that buffer, and cannot be copied once it is shared
	asItIs  forkMode = false // it leaves at once, is a stream, or has been copied with its batch
)

// fork turns the caller's reference to d, or its share of it, into n shares. Every fan-out goes through here.
func fork(d *links.Delivery, n int, mode forkMode) {
	if mode == mayWait && d.Shares() == 0 {
		d.Compact()
	}
	d.Fork(n, false)
}
