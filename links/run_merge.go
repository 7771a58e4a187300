package links

import (
	"bytes"
	"math"
	"slices"
	"sync"

	"sluice/amqp"
	"sluice/buffers"
)

// An anonymous link mixes messages for many addresses, so few join a run as they arrive. Once they are resolved, those
// that go the same way are merged into runs. Such a run also has to remember what its messages differ in.

// idOffsets say how far the delivery-id of each message of a run is behind that of the first. They ascend.
type idOffsets [longestRun]uint16

// topicList has the topic of each message of a run.
type topicList [longestRun]string

var (
	idOffsetsPool = sync.Pool{New: func() any { return new(idOffsets) }}
	topicListPool = sync.Pool{New: func() any { return new(topicList) }}
)

// Merge appends the single message e to the run d, although others may have arrived between them, and takes the
// caller's reference to e. It returns false, and does neither, if they are not alike. It is called under the lock of
// their connection, before they are forwarded.
func (d *Delivery) Merge(e *Delivery) bool {
	if e.n > 1 || d.n == longestRun || !d.mergeable() || !e.mergeable() || !d.treatedLike(e) {
		return false
	}
	if !d.idAt(d.n - 1).Less(e.id) { // branches of one message share its id, and ids decide the order of what comes back
		return false
	}
	message, _ := e.Content.Whole()
	_, varies, ok := d.alike(message.Bytes())
	if !ok || d.presettled != presettledHere && !d.takeOverID(e) {
		return false
	}
	d.addTopic(e.topic)
	d.add(message, varies)
	d.counted.Store(d.Content.Size())
	e.Content.SetWhole(buffers.Slice{}) // d has the reference now
	e.uncounted = true
	e.Release()
	return true
}

// mergeable reports whether the messages of d are small, and nobody else knows of them.
func (d *Delivery) mergeable() bool {
	independent := d.parent == nil && d.cutFrom == nil
	return d.batchable() && d.address == nil && independent && d.reached == nil && d.Shares() == 0 && d.notes.mixed == nil
}

// treatedLike compares what the router has decided about two deliveries, except for their topics.
func (d *Delivery) treatedLike(e *Delivery) bool {
	sameArrival := d.from == e.from && d.session == e.session && d.Arrived == e.Arrived && d.format == e.format
	sameSettlement := d.presettled == e.presettled && d.returnsLeft == e.returnsLeft
	sameWay := d.Provenance == e.Provenance && d.booking == e.booking && bytes.Equal(d.to, e.to)
	return sameArrival && sameSettlement && sameWay
}

// takeOverID has d stand for e in the session's table, as its next message. It returns false if that is not possible.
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
	d.owed++
	e.Release() // the table's
	return true
}

func (d *Delivery) allUnsettled() bool {
	return d.owed == d.n && deliveryState(d.state.Load()) == deliveryUnsettled
}

// idAt returns the incoming delivery-id of a message.
func (d *Delivery) idAt(at int32) amqp.DeliveryNumber {
	if d.ids != nil {
		return d.id + amqp.DeliveryNumber(d.ids[min(at, d.n-1)])
	}
	return d.id + amqp.DeliveryNumber(at)
}

// indexOf is the inverse of idAt.
func (d *Delivery) indexOf(id amqp.DeliveryNumber) int32 {
	if d.ids == nil {
		return id.Sub(d.id)
	}
	at, _ := slices.BinarySearch(d.ids[:d.n], uint16(id-d.id))
	return int32(at)
}

// addTopic notes the topic of the next message.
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

// topicAt returns the topic of a message; "" unless this router has published it.
func (d *Delivery) topicAt(at int32) string {
	if d.topics != nil {
		return d.topics[at]
	}
	return d.topic
}

// copyTopics is for a branch of a run.
func (r *run) copyTopics(from *run) {
	if from.topics != nil {
		r.topics, _ = topicListPool.Get().(*topicList)
		copy(r.topics[:], from.topics[:from.n])
	}
}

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
