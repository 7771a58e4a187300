package edge

import (
	"fmt"
	"testing"
	"time"

	"sluice/router/peer/uplink"
)

// The table of roomState, with an interior router that has room for some keys only.
func TestProxiesWaitForRoom(t *testing.T) {
	now := time.Unix(1000, 0)
	e := NewEngine(now)
	weights := map[string]int64{}
	e.weight = func(p uplink.Proxy) int64 { return weights[p.Key] }
	fits := func(string) bool { return false }
	// run lets time pass, and returns the number of attaches.
	run := func(d time.Duration) (attaches int) {
		for end := now.Add(d); now.Before(end); now = now.Add(time.Second) {
			e.Tick(now)
			for actions := e.Ready(); len(actions) > 0; actions = e.Ready() {
				for _, a := range actions {
					add, ok := a.(Add)
					if !ok {
						continue
					}
					if attaches++; fits(add.Proxy.Key) {
						e.Step(now, Answered(add))
					} else {
						e.Step(now, noRoom{Lost(add)})
					}
				}
			}
		}
		return attaches
	}
	want := func(when string, attached, waiting int) {
		t.Helper()
		if in, _, _ := e.Counts(); in != attached || e.waiting.count != waiting {
			t.Fatalf("%s: %d proxies are attached and %d wait, want %d and %d", when, in, e.waiting.count, attached, waiting)
		}
	}
	e.Step(now, Up{1})
	for i := range 1000 {
		key := fmt.Sprint("M0", i)
		weights[key] = 1000
		e.Step(now, Local{Proxy: uplink.Proxy{Key: key}, Has: true})
	}
	if n := run(time.Minute); n > 1100 {
		t.Errorf("%d attaches in a minute without room", n)
	}
	want("no room", 0, 1000)

	weights["M0900"], fits = 1, func(key string) bool { return weights[key] == 1 }
	run(maxProbeInterval)
	want("room for a light client", 1, 999)

	e.Step(now, Local{Proxy: uplink.Proxy{Key: "M0500"}})
	run(time.Second)
	want("a receiver has gone", 1, 998)

	e.Step(now, Up{2})
	e.Step(now, Down{1})
	want("another uplink", 0, 0)
	run(time.Second)
	want("which has as little room", 1, 998)

	fits = func(string) bool { return true }
	run(maxProbeInterval)
	want("room for all", 999, 0)
	if !e.Next().IsZero() {
		t.Error("the engine still probes")
	}
}

func TestProxyThatIsUnwantedWhenRefusedDoesNotWait(t *testing.T) {
	now, proxy := time.Unix(1000, 0), uplink.Proxy{Key: "M0q"}
	e := NewEngine(now)
	e.Step(now, Up{1})
	e.Step(now, Local{Proxy: proxy, Has: true})
	e.Ready()
	e.Step(now, Local{Proxy: proxy})
	e.Ready()
	e.Step(now, noRoom{Lost{1, proxy}})
	e.Ready()
	if e.waiting.count != 0 || len(e.addresses) != 0 {
		t.Errorf("%d proxies wait, and the engine knows %d addresses", e.waiting.count, len(e.addresses))
	}
}
