package forward

import (
	"sync/atomic"

	"sluice/links"
)

// A fanOutLoad counts the queued messages of a multicast address against its watermarks, the limits at which senders get no
// more credit. At such an address a message waits in the queues of several destinations at once, each of which has a share
// of it, but the message must count only once. The maps are guarded by the lock of the address.
type fanOutLoad struct {
	streams streamLoad
	shared  map[*links.Delivery]sharedWeight // the queued deliveries that may have entries in several queues
	blocked map[*links.Receiver]struct{}     // incoming edge links that get no credit until a queue empties
}

// A streamLoad counts the streamed messages of an address, and their bytes, towards its watermarks until their outgoing
// deliveries no longer need them. It needs no lock.
type streamLoad struct{ messages, bytes atomic.Int64 }

// A sharedWeight records how many queue entries refer to a delivery, and how many bytes the delivery is charged.
type sharedWeight struct {
	entries int32
	bytes   uint32
}

// chargeShare records that the share e enters a queue (sign = 1) or leaves it (sign = -1). It returns the bytes of the
// delivery, and reports whether the totals must change, which is so for the first share to enter and the last to leave. f
// may be nil if e has no siblings.
func (f *fanOutLoad) chargeShare(e *entry, sign int) (bytes uint32, counts bool) {
	if !e.siblings {
		return e.bytes, true
	}
	if f.shared == nil {
		f.shared = make(map[*links.Delivery]sharedWeight)
	}
	weight, known := f.shared[e.d]
	if !known {
		weight.bytes = e.bytes
	}
	weight.entries += int32(sign)
	if weight.entries == 0 {
		delete(f.shared, e.d)
	} else {
		f.shared[e.d] = weight
	}
	return weight.bytes, !known || weight.entries == 0
}

// queueEmptied is called when the queue of a destination becomes empty. It notifies the blocked links, so that they ask for
// credit again.
func (f *fanOutLoad) queueEmptied() {
	if len(f.blocked) == 0 {
		return
	}
	for r := range f.blocked {
		r.GateChanged(nil)
	}
	clear(f.blocked)
}

// forget removes an incoming link that has ended from the blocked links. f may be nil.
func (f *fanOutLoad) forget(r *links.Receiver) {
	if f != nil {
		delete(f.blocked, r)
	}
}
