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
