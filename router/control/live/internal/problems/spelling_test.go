package problems

import "testing"

func TestOptionsInTheNameOfAQueue(t *testing.T) {
	const name = "orders?consumer-priority=10"
	l := Suspect{Peer: new(Peer), Key: "M0" + name, Written: name}
	if l.Harmless() {
		t.Error("the link is not watched")
	}
	wantIDs(t, new(Tracker).Update(after(0, Snapshot{Suspects: []Suspect{l}})), "wrong-spelling/"+name)
	l.Served = true
	wantIDs(t, new(Tracker).Update(after(0, Snapshot{Suspects: []Suspect{l}})))
}
