package forward

import (
	"bytes"
	"hash/maphash"
)

// A defaultRoute decides which messages of one link take the anonymous link from an edge router to its interior router.
// They do so unless their address has a link of its own, and they keep doing so while earlier ones are on that way.
type defaultRoute struct {
	last []byte // the address of the last message

	// Hashes of the addresses whose messages may not have reached the interior router. The older generation
	// is forgotten when the newer one has more addresses than there are messages in flight.
	newer, older map[uint64]struct{}
}

// minGeneration is the smallest number of addresses in a generation.
const minGeneration = 1024

// An edgeView is what an edge router knows of the receivers of an address.
type edgeView struct {
	multicast bool
	workQueue bool // the message has to stay at its address until a worker has dealt with it
	local     bool // receivers at this router may take the message
	linked    bool // the address has a link of its own to the interior router
	unlinking bool // that link is about to be detached
	stranded  bool // a binding has led to the address, which has no destination any more
	fallback  bool // the twin of the address takes what has no destination
	delegated bool // the message is for subscriptions at other routers
}

// ways reports whether a message takes the default route, and if so whether it goes to the local receivers too.
// Follows reports whether earlier messages to its address are still on that route.
func (v edgeView) ways(follows func() bool) (up, local bool) {
	switch {
	case v.local && !v.multicast, v.workQueue:
		return false, false
	case v.linked:
		return v.unlinking || follows(), v.local
	}
	// The address may have lost its link since the message was looked up.
	return v.local || v.delegated || (v.multicast || v.stranded) && !v.fallback, v.local
}

// sent remembers the address of a message. InFlight counts the messages on the route, with this one.
func (r *defaultRoute) sent(to []byte, inFlight func() int64) {
	if r.newer != nil && bytes.Equal(r.last, to) {
		return
	}
	if size := len(r.newer); size == 0 || size >= minGeneration && int64(size) > inFlight() {
		r.older, r.newer = r.newer, make(map[uint64]struct{})
	}
	r.last = append(r.last[:0], to...)
	r.newer[maphash.Bytes(nameSeed, to)] = struct{}{}
}

// carries reports whether messages to an address may still be on the route.
func (r *defaultRoute) carries(to []byte, inFlight func() int64) bool {
	if r.newer == nil {
		return false
	}
	if inFlight() == 0 {
		r.older, r.newer = nil, nil
		return false
	}
	hash := maphash.Bytes(nameSeed, to)
	_, newer := r.newer[hash]
	_, older := r.older[hash]
	return newer || older
}
