package forward

import (
	"strconv"
	"testing"
)

func TestDefaultRoute_Ways(t *testing.T) {
	for name, c := range map[string]struct {
		view               edgeView
		follows, up, local bool
	}{
		"a local worker takes it":           {view: edgeView{local: true, linked: true}, follows: true},
		"the link of the address takes it":  {view: edgeView{linked: true}},
		"it must not overtake on that link": {view: edgeView{linked: true}, follows: true, up: true},
		"remote subscribers are unknown":    {view: edgeView{multicast: true, local: true}, up: true, local: true},
		"that link is about to go":          {view: edgeView{linked: true, unlinking: true}, up: true},
		"that link has just gone":           {view: edgeView{multicast: true}, up: true},
		"a copy has lost its link":          {view: edgeView{stranded: true}, up: true},
		"the fallback takes that copy":      {view: edgeView{stranded: true, fallback: true}},
		"the fallback takes it":             {view: edgeView{multicast: true, fallback: true}},
	} {
		if up, local := c.view.routes(func() bool { return c.follows }); up != c.up || local != c.local {
			t.Errorf("%s: up %v, local %v", name, up, local)
		}
	}
}

func TestDefaultRoute_RemembersWhatIsInFlight(t *testing.T) {
	const window = 3 * minGeneration
	var r defaultRoute
	inFlight := func() int64 { return window }
	for i := range 10 * window {
		r.noteSent([]byte(strconv.Itoa(i)), inFlight)
		if oldest := max(i-window+1, 0); !r.carries([]byte(strconv.Itoa(oldest)), inFlight) {
			t.Fatalf("address %d was forgotten at message %d", oldest, i)
		}
	}
	if n := len(r.newer) + len(r.older); n > 2*(window+1) {
		t.Errorf("it remembers %d addresses", n)
	}
	if r.carries(r.last, func() int64 { return 0 }) {
		t.Error("an empty route carries a message")
	}
}
