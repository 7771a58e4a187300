package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// silentFleet returns a router with a memory limit, and n subscribers to the topic t/x that grant credit, and then neither read
// nor settle. Their sockets take pipeBytes. The source gets the number of the subscriber.
func silentFleet(t *testing.T, n int, source func(int) string, pipeBytes int, limit int64, patience time.Duration) *filterNet {
	o := bubble.Options{Limits: config.Default("test").Listeners[0].Limits, MemoryLimit: limit, PipeBytes: pipeBytes}
	o.Limits.IdleTimeout = 0
	topic := config.DefaultAddress()
	topic.Prefix, topic.Distribution, topic.MulticastPatience = "t", config.Topic, patience
	o.Addresses = []config.Address{topic}
	r := bubble.New(t, o)
	for i := range n {
		r.Receiver(fmt.Sprint("silent", i), source(i), 1000)
	}
	return &filterNet{r.Mesh(), t, r, r}
}

func plainSource(int) string    { return "t/x" }
func sharedSource(i int) string { return fmt.Sprintf("$share/g%d/t/x", i) }

// publishAll sends messages in the background for as long as the link lasts.
func publishAll(out *rawclient.Sender, count, size int) {
	go func() {
		for i := 0; i < count && out.Send(keyed(i, size), false) == nil; i++ {
		}
	}()
}

// Neither the output buffers of silent subscribers, nor the deliveries that they never settle, stop the publisher.
func TestSilentSubscribers_PublisherGoesOn(t *testing.T) {
	for name, c := range map[string]struct {
		source          func(int) string
		pipeBytes, size int
	}{
		"full sockets":                   {plainSource, 4 << 10, 3000},
		"unsettled":                      {plainSource, 1 << 20, 10},
		"unsettled shared subscriptions": {sharedSource, 1 << 20, 10},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const subscribers, count = 150, 400
				n := silentFleet(t, subscribers, c.source, c.pipeBytes, 16<<20, 2*time.Second)
				healthy := countWhole(n.session(n.last), "t/x", count)
				out := n.sender("t/x")
				publishAll(out, count, c.size)
				wait(30)
				wantWhole(t, count, healthy)
				n.wantOutcomes(out, count, 0)
				all := n.last.Inside().All()
				if left := len(slices.DeleteFunc(all, func(c *live.Connection) bool { return c.Role != config.RoleNormal })); left != subscribers+2 {
					t.Errorf("%d clients are left, want all", left)
				}
			})
		})
	}
}

// When memory runs out, none of many stalled receivers is a large part of it. Some of them go, and not their publisher.
func TestSilentSubscribers_GoBeforeThePublisher(t *testing.T) {
	wantSurplus := func(t *testing.T, r *bubble.Router, want string) {
		t.Helper()
		var names []string
		for _, c := range r.Inside().Surplus() {
			names = append(names, strings.TrimRight(c.Handler.Container, "0123456789"))
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("the router would close %q, want %q", got, want)
		}
	}
	t.Run("their connections use the most", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := silentFleet(t, 70, plainSource, 4<<10, 0, 0)
			n.last.Connect("heavy")
			heavy := n.last.Inside().All()[len(n.last.Inside().All())-1].Driver.Conn().Holder()
			for i := range 10 { // more bytes wait for each of these, but their connections use little
				n.last.Receiver(fmt.Sprint("worker", i), "jobs", 1)
			}
			publishAll(n.sender("jobs"), 200, 10_000)
			publishAll(n.sender("t/x"), 40, 3000)
			wait(3)
			shortOfMemory(n.last)
			heavy.Charge(1 << 20)
			wantSurplus(t, n.last, "silent silent")
			heavy.Charge(20 << 20)
			wantSurplus(t, n.last, "heavy")
			heavy.Charge(-21 << 20)
		})
	})
	t.Run("its messages wait for them", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := silentFleet(t, 0, plainSource, 0, 0, 0)
			for i := range 70 {
				n.last.Receiver(fmt.Sprint("silent", i), "t/x", 0)
			}
			publishAll(n.sender("t/x"), 200, 1000)
			wait(3)
			exhaust(n.last, 128<<20)
			wantSurplus(t, n.last, "silent silent")
		})
	})
}

// A backlog waits for no worker in particular, so closing one of several would free nothing, and slow the queue further.
func TestBusyWorkers_StayWhenMemoryRunsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := silentFleet(t, 0, plainSource, 0, 0, 0)
		for i := range 10 {
			n.last.Receiver(fmt.Sprint("worker", i), "jobs", 1)
		}
		publishAll(n.sender("jobs"), 200, 10_000)
		wait(3)
		exhaust(n.last, 128<<20)
		for _, c := range n.last.Inside().Surplus() {
			if strings.HasPrefix(c.Handler.Container, "worker") {
				t.Errorf("the router would close %s", c.Handler.Container)
			}
		}
	})
}
