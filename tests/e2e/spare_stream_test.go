package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/tests/harness/bubble"
)

// Only distant routers keep a spare stream link. A pause at any step of the handshake does not make a neighbour distant.
func TestMesh_SpareStreamLinkOnlyOnLongPaths(t *testing.T) {
	for rtt, want := range map[time.Duration]int{time.Millisecond: 0, 20 * time.Millisecond: 1} {
		for step := range 12 {
			t.Run(fmt.Sprint(rtt, "/", step), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m, link := bubble.NewMesh(t, bubble.Options{}, "A", "B"), &bubble.Link{RTT: rtt}
					m.SetLink(link)
					m.Join("A", "B", 1)
					time.Sleep(time.Duration(step)*rtt/2 + rtt/4)
					link.Stall(30 * time.Millisecond)
					m.Settle()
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
