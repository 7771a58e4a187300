package links

import (
	"bytes"
	"math"
	"slices"
	"sync"

	"sluice/amqp"
	"sluice/buffers"
)

// This file merges messages into runs (batches of similar small messages in one Delivery) after their addresses have been
// resolved. An anonymous link interleaves messages for many addresses, so few of them can join a batch as they arrive.
//
// Unlike a batch that forms on arrival, a merged batch may have gaps in its delivery-ids, and its messages may have
// different topics (the addresses to which they were published, before they were redirected to a subscription). It records
// both in pooled arrays, which it takes only when the ids or topics require it. The delivery-ids of a batch always ascend.
// Merging happens under the lock of the sender's connection, before any address has seen the messages.

// idOffsets holds, for each message of a batch, its delivery-id minus that of the first message. The offsets ascend.
type idOffsets [maxRunLen]uint16

// topicList holds the topic of each message of a batch.
type topicList [maxRunLen]string

var (
	idOffsetsPool = sync.Pool{New: func() any { return new(idOffsets) }}
	topicListPool = sync.Pool{New: func() any { return new(topicList) }}
)

// Merge appends the single message e to the run (batch) d, even if other messages have arrived between them, and takes over
// the caller's reference to e. If e cannot join d, Merge changes nothing and returns false. It is called under the lock of
// the connection on which both arrived, before they are forwarded.
func (d *Delivery) Merge(e *Delivery) bool {
	fits := e.n <= 1 && d.n != maxRunLen
	if !fits || !d.mergeable() || !e.mergeable() || !d.treatedLike(e) {
		return false
	}
	// The ids must ascend, because they decide the order of messages that come back to an address. The branches of one
	// message (its copies for other addresses) share its id, so they are not merged with each other.
	if !d.idAt(d.n - 1).Less(e.id) {
		return false
	}
	message, _ := e.Content.Whole()
	_, varies, ok := d.alike(message.Bytes())
	if !ok || (d.presettled != presettledHere && !d.takeOverID(e)) {
		return false
	}
	d.addTopic(e.topic)
	d.appendMessage(message, varies, e.notes.inert)
	d.linkBytes.Store(d.Content.Size())
	e.Content.SetWhole(buffers.Slice{}) // d has taken over the reference to the bytes
	e.linkBytesReleased = true
	e.Release()
	return true
}

// mergeable reports whether d may take part in a merge: its messages qualify for a batch, and nothing else depends on d.
// In particular, d has not been forwarded or split into shares for several destinations, and has no parent Delivery.
func (d *Delivery) mergeable() bool {
	independent := d.parent == nil && d.forkedRun == nil
	return d.batchable() && independent && d.unforwarded() && d.notes.mixed == nil
}

// unforwarded reports whether d has reached no address, and has not been split into shares.
func (d *Delivery) unforwarded() bool { return d.address == nil && d.visited == nil && d.Shares() == 0 }

// treatedLike reports whether d and e arrived on the same link at the same time, and are settled, routed and counted in the
// same way. Their topics may differ.
func (d *Delivery) treatedLike(e *Delivery) bool {
	sameArrival := d.from == e.from && d.session == e.session && d.Arrived == e.Arrived && d.format == e.format
	sameSettlement := d.presettled == e.presettled && d.returnsLeft == e.returnsLeft
	sameRoute := d.Provenance == e.Provenance && d.booking == e.booking && bytes.Equal(d.to, e.to) && d.FailsFast() == e.FailsFast()
	return sameArrival && sameSettlement && sameRoute
}

// takeOverID replaces e with d in the session's table of unsettled deliveries, and records the delivery-id of e as that of
// the next message of d. It returns false if a message of either is already settled, or if the ids are too far apart.
func (d *Delivery) takeOverID(e *Delivery) bool {
	offset := e.id.Sub(d.id)
	if !d.allUnsettled() || !e.allUnsettled() || offset > math.MaxUint16 {
		return false
	}
	if d.ids == nil && offset != d.n {
		d.ids, _ = idOffsetsPool.Get().(*idOffsets)
		for i := range d.n {
			d.ids[i] = uint16(i)
		}
	}
	if d.ids != nil {
		d.ids[d.n] = uint16(offset)
	}
	d.session.Assume(e.id, d)
	d.unsettled++
	e.Release() // the reference that the session's table held
	return true
}

// allUnsettled reports whether all messages of d are still in the table of unsettled deliveries of the sender's session.
func (d *Delivery) allUnsettled() bool {
	return d.unsettled == d.n && deliveryState(d.state.Load()) == deliveryUnsettled
}

// idAt returns the incoming delivery-id of the message at index at.
func (d *Delivery) idAt(at int32) amqp.DeliveryNumber {
	if d.ids != nil {
		return d.id + amqp.DeliveryNumber(d.ids[min(at, d.n-1)])
	}
	return d.id + amqp.DeliveryNumber(at)
}

// indexOf returns the index of the message whose incoming delivery-id is id. It is the inverse of idAt.
func (d *Delivery) indexOf(id amqp.DeliveryNumber) int32 {
	if d.ids == nil {
		return id.Sub(d.id)
	}
	at, _ := slices.BinarySearch(d.ids[:d.n], uint16(id-d.id))
	return int32(at)
}

// addTopic records the topic of the message that is about to be appended to d.
func (d *Delivery) addTopic(topic string) {
	if d.topics == nil {
		if topic == d.topic {
			return
		}
		d.topics, _ = topicListPool.Get().(*topicList)
		for i := range d.n {
			d.topics[i] = d.topic
		}
	}
	d.topics[d.n] = topic
}

// topicAt returns the topic of the message at index at. It is empty unless this router has published the message.
func (d *Delivery) topicAt(at int32) string {
	if d.topics != nil {
		return d.topics[at]
	}
	return d.topic
}

// copyTopics gives r its own copy of the per-message topics of from. It is used when a batch is branched to another
// address.
func (r *run) copyTopics(from *run) {
	if from.topics != nil {
		r.topics, _ = topicListPool.Get().(*topicList)
		copy(r.topics[:], from.topics[:from.n])
	}
}

// reset clears r and returns its arrays to their pools.
func (r *run) reset() {
	if r.ids != nil {
		idOffsetsPool.Put(r.ids)
	}
	if r.topics != nil {
		clear(r.topics[:r.n])
		topicListPool.Put(r.topics)
	}
	*r = run{}
}
