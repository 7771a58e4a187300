package links

import "testing"

// A message that stays unsettled keeps no copy for a tap that is done with it.
func TestObservation_Discard(t *testing.T) {
	trail := &Trail{onlyTapped: true}
	o := &Observation{first: trail, seen: Observed{Head: make([]byte, 0, 8)}}
	trail.observations = []*Observation{o}
	trail.grew([]byte("abc"), false)
	before := o.Seen()
	o.Discard()
	trail.grew([]byte("def"), true)
	if after := o.Seen(); string(before.Head) != "abc" || cap(after.Head) != 0 {
		t.Errorf("the head was %q, and is %q with room for %d bytes", before.Head, after.Head, cap(after.Head))
	}
}
