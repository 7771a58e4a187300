package forward

import (
	"sync/atomic"

	"sluice/links"
)

// A fanOutLoad counts the messages of a multicast address, which wait in several queues at once.
type fanOutLoad struct {
	streams streamLoad
	shared  map[*links.Delivery]sharedWeight
	blocked map[*links.Receiver]struct{} // of edge connections, which wait for a queue to empty
}

// A streamLoad counts the streams of an address towards its marks, until their copies are done with.
type streamLoad struct{ messages, bytes atomic.Int64 }

// A sharedWeight is what a delivery counts that has entries in several queues.
type sharedWeight struct {
	entries int32
	bytes   uint32
}

// chargeShare reports whether e is the first share of its delivery to come, or the last to go. F is nil if
// e can have no siblings.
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

// queueEmptied has the blocked links ask for credit again.
func (f *fanOutLoad) queueEmptied() {
	if len(f.blocked) == 0 {
		return
	}
	for r := range f.blocked {
		r.GateChanged(nil)
	}
	clear(f.blocked)
}

// forget is for a link that has ended. F may be nil.
func (f *fanOutLoad) forget(r *links.Receiver) {
	if f != nil {
		delete(f.blocked, r)
	}
}
