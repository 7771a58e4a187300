package forward

import (
	"slices"
	"testing"

	"sluice/links"
)

// arrival returns the entry of one message that has arrived at a time.
func arrival(at int64) entry { return entry{d: &links.Delivery{Arrived: at}, left: 1} }

// The most urgent message goes first, and then the oldest, whichever queue it is in and however it got there.
func TestWaiting_Order(t *testing.T) {
	var w waiting
	other := w.findOrAddQueue(&queue{Provenance: links.Provenance{Origin: 1}})
	w.push(&w.plain, arrival(2), 4, nil, nil)
	w.push(other, arrival(3), 4, nil, nil)
	w.push(&w.plain, arrival(5), 4, nil, nil)
	w.push(other, arrival(6), 9, nil, nil)
	w.putBack(&w.plain, []entry{arrival(1), arrival(4)}, 4, nil)
	var got []int64
	for q := w.first(nil); q != nil; q = w.first(nil) {
		got = append(got, w.pop(q, nil).d.Arrived)
	}
	if want := []int64{6, 1, 2, 3, 4, 5}; !slices.Equal(got, want) || w.count != 0 || w.messages != 0 {
		t.Errorf("got %v, want %v; %d and %d are still counted", got, want, w.count, w.messages)
	}
}

func TestWaiting_BlockedQueueHoldsUpNoOther(t *testing.T) {
	var w waiting
	other := w.findOrAddQueue(&queue{Provenance: links.Provenance{Origin: 1}})
	w.push(&w.plain, arrival(1), 4, nil, nil)
	w.push(other, arrival(2), 4, nil, nil)
	w.pass(&w.plain)
	if w.first(nil) != other {
		t.Error("the other queue has to wait")
	}
	w.unstick()
	if w.first(nil) != &w.plain {
		t.Error("the blocked queue is not tried again")
	}
}

func TestWaiting_MulticastCountsOnce(t *testing.T) {
	w := waiting{fanOut: new(fanOutLoad)}
	share := entry{d: new(links.Delivery), kind: shareEntry, siblings: true, left: 1, total: 1, bytes: 100}
	queues := make([]queue, 3)
	for i := range queues {
		w.push(&queues[i], share, 4, nil, nil)
	}
	for i := range queues {
		if messages, bytes := w.load(); messages != 1 || bytes != 100 {
			t.Errorf("with %d copies, the load is %d messages of %d bytes", w.count, messages, bytes)
		}
		w.pop(&queues[i], nil)
	}
	if messages, bytes := w.load(); messages != 0 || bytes != 0 {
		t.Errorf("%d messages of %d bytes are left", messages, bytes)
	}
}

func TestWaiting_IsUnused(t *testing.T) {
	if !new(waiting).isUnused() {
		t.Error("a new one is in use")
	}
	for i, w := range []*waiting{{count: 1}, {messages: 1}, {bytes: 1}, {unflushed: []*Destination{nil}}, {fanOut: new(fanOutLoad)}} {
		if w.isUnused() {
			t.Errorf("case %d is unused", i)
		}
	}
}
