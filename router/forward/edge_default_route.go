package forward

import (
	"bytes"
	"hash/maphash"
)

// A defaultRoute keeps the messages of one anonymous link at an edge router in order. A message can reach the interior
// router in two ways: over the link of its address, if the address has one, or by the default route, which is the anonymous
// link of the uplink (the connection to the interior router). An address may get its own link at any time, and its messages
// must then stay on the default route while earlier ones are still in flight there. So a defaultRoute remembers the
// addresses that have recently used it. It may remember an address for longer than necessary, which only keeps its messages
// on the default route for longer.
//
// It is guarded by the lock of the incoming link's connection.
type defaultRoute struct {
	last []byte // the address of the last message

	// Two generations of hashes of the addresses whose messages may not have reached the interior router yet. The older
	// generation is discarded when the newer one has more addresses than there are messages in flight.
	newer, older map[uint64]struct{}
}

// minGeneration is the minimum number of addresses in a generation before a new one is started.
const minGeneration = 1024

// An edgeView is a snapshot of the facts from which an edge router chooses the route of a message.
type edgeView struct {
	multicast bool // the address has the multicast distribution
	workQueue bool // the message has to stay at its address until a worker has dealt with it
	local     bool // receivers at this router may take the message
	linked    bool // the address has its own link to the interior router
	unlinking bool // that link is about to be detached
	stranded  bool // a binding of an exchange has led to the address, which has no destination any more
	fallback  bool // the fallback address takes the messages that have no destination
	delegated bool // the message is for subscriptions at other routers
}

// routes reports whether a message takes the default route, and if so, whether it also goes to the local receivers. The
// function follows reports whether earlier messages to the same address are still on that route.
func (v edgeView) routes(follows func() bool) (up, local bool) {
	switch {
	case v.local && !v.multicast, v.workQueue:
		return false, false
	case v.linked:
		return v.unlinking || follows(), v.local
	}
	// The address may have lost its link since the message was looked up.
	needsUplink := (v.multicast || v.stranded) && !v.fallback
	return v.local || v.delegated || needsUplink, v.local
}

// noteSent records that a message to the given address takes the route. The function inFlight counts the messages on the
// route, including this message.
func (r *defaultRoute) noteSent(to []byte, inFlight func() int64) {
	if r.newer != nil && bytes.Equal(r.last, to) {
		return
	}
	if size := len(r.newer); size == 0 || (size >= minGeneration && int64(size) > inFlight()) {
		r.older = r.newer
		r.newer = make(map[uint64]struct{})
	}
	r.last = append(r.last[:0], to...)
	r.newer[maphash.Bytes(nameSeed, to)] = struct{}{}
}

// carries reports whether messages to the given address may still be on the route. It forgets all addresses if no message
// is in flight.
func (r *defaultRoute) carries(to []byte, inFlight func() int64) bool {
	if r.newer == nil {
		return false
	}
	if inFlight() == 0 {
		r.older = nil
		r.newer = nil
		return false
	}
	hash := maphash.Bytes(nameSeed, to)
	_, newer := r.newer[hash]
	_, older := r.older[hash]
	return newer || older
}
