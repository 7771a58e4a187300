package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/tests/harness/bubble"
)

// Only distant routers keep a spare stream link. Pauses during the handshake do not make a neighbour distant.
func TestMesh_SpareStreamLinkOnlyOnLongPaths(t *testing.T) {
	for rtt, want := range map[time.Duration]int{time.Millisecond: 0, 20 * time.Millisecond: 1} {
		for i := range 16 {
			step, pauses := 3+i/2, 1+i%2*5 // in one-way trips
			t.Run(fmt.Sprintf("%v/%d pauses from step %d", rtt, pauses, step), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m, link := bubble.NewMesh(t, bubble.Options{}, "A", "B"), &bubble.Link{RTT: rtt}
					m.SetLink(link)
					m.Join("A", "B", 1)
					time.Sleep(time.Duration(step)*rtt/2 + rtt/4)
					for range pauses {
						link.Stall(30 * time.Millisecond)
						time.Sleep(30*time.Millisecond + rtt/4)
					}
					time.Sleep(2 * time.Second) // less than the interval of pings
					for _, id := range []string{"A", "B"} {
						if got, _ := m.Router(id).Inside().Network.Status().Neighbors[0].Trunks[0].Way().StreamLinks(); got != want {
							t.Errorf("%s has %d stream links; want %d", id, got, want)
						}
					}
				})
			})
		}
	}
}
