package forward

import (
	"testing"

	"sluice/links"
)

// A sender that has reached a suspended address must learn that the successor is full.
func TestSuspendedAddress_ReportsFullSuccessor(t *testing.T) {
	var next *Address
	hooks := Hooks{Active: &ActiveSet{Find: func(string) *Address { return next }}}
	suspended := NewAddress("Mq", Treatment{}, hooks)
	if !suspended.Control().Suspend(true) {
		t.Fatal("an idle address was not suspended")
	}
	next = NewAddress("Mq", Treatment{}, hooks)
	if suspended.enqueue(nil, nil) != nil {
		t.Error("an empty successor is full")
	}
	next.senders.gate.Store(uint32(links.GateFull))
	if suspended.enqueue(nil, nil) != next {
		t.Error("the full successor is not reported")
	}
}

func TestSuspend_NotWithUnfinishedMessages(t *testing.T) {
	a := NewAddress("Mq", Treatment{}, Hooks{})
	a.Kept(1)
	if a.Control().Suspend(true) {
		t.Error("suspended with a message that may come back")
	}
	a.Kept(-1)
	if !a.Control().Suspend(false) {
		t.Error("not suspended although it is idle")
	}
}
