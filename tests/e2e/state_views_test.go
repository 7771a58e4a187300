package e2e

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
)

func TestDormantAddressListsItsRoutersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mesh := bubble.NewMesh(t, bubble.Options{}, "A", "B", "C").Line()
		for _, id := range []string{"C", "B"} {
			mesh.Router(id).Receiver("in", "q", 1)
			mesh.Settle()
		}
		if v, _ := mesh.Router("A").Inside().Address("M0q"); v.Remotes != 2 || !slices.Equal(v.RemoteRouters, []string{"B", "C"}) {
			t.Errorf("%d remote routers: %v", v.Remotes, v.RemoteRouters)
		}
	})
}

func TestOccupiedCountsTheLinksOfAllConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		clients := []*amqptest.Peer{r.Receiver("first", "q", 1), r.Receiver("second", "q", 1)}
		objects := func() int64 {
			time.Sleep(10 * time.Second)
			return r.Inside().Occupied() - r.Memory().InUse()
		}
		before := objects()
		for _, c := range clients {
			for handle := uint32(1); handle <= 5; handle++ {
				c.Attach(amqptest.Receiving(fmt.Sprint(handle), handle, "q"))
			}
		}
		if got, want := objects()-before, measure.Objects(0, 10, 0); got != want {
			t.Errorf("ten links add %d bytes, want %d", got, want)
		}
	})
}
