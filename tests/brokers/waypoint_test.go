package brokers

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/raw"
)

// waypoint starts routers that pass the address w through a new quorum queue.
func (p place) waypoint(t testing.TB, r *rabbit) (addr, queue string) {
	queue = unique("/queues/waypoint")
	r.declare(t, queue, quorum)
	return p.start(t, r.quietConnector()+waypoints+through("w", queue), waypoints).Addr(p.client), queue
}

// Workers that take one job and leave cost the other jobs none of their 20 deliveries.
func TestWaypoint_OneJobWorkers(t *testing.T) {
	workers, spare := 40, 100
	if os.Getenv("SLUICE_FULL") != "" {
		workers = 1000
	}
	r := sharedRabbit(t)
	for _, p := range distances() {
		t.Run(p.name, func(t *testing.T) {
			addr, queue := p.waypoint(t, r)
			c := dial(t, addr)
			c.fill(c.sender("w"), workers+spare, 100)
			jobs, returned := map[string]bool{}, 0
			work := func(c *client, in *goamqp.Receiver) {
				m := c.fetch(in)
				must(t, in.AcceptMessage(ctx(t), m))
				jobs[string(m.GetData())] = true
				returned += b2i(!m.Header.FirstAcquirer)
			}
			for range workers {
				c := dial(t, addr)
				work(c, c.receiver("w", -1))
				c.close()
			}
			c = dial(t, r.addr())
			in := c.receiver(queue, -1)
			for range spare {
				work(c, in)
			}
			t.Logf("%d workers; %d jobs were returned to the broker", workers, returned)
			if len(jobs) != workers+spare {
				t.Errorf("got %d of %d jobs", len(jobs), workers+spare)
			}
		})
	}
}

// flood sends forged messages as fast as credit allows, until stop is called.
func flood(t testing.TB, addr string) (stop func()) {
	c := dial(t, addr)
	out := c.sender("w")
	running, cancel := context.WithCancel(ctx(t))
	var wg sync.WaitGroup
	wg.Go(func() {
		for err := error(nil); err == nil; {
			_, err = out.SendWithReceipt(running, forged(), nil)
		}
	})
	return func() { cancel(); wg.Wait(); c.close() }
}

// Beside a flood of refused messages, all others are stored in order.
func TestWaypoint_Refusals(t *testing.T) {
	const n = 2000
	r := sharedRabbit(t)
	for _, p := range distances() {
		t.Run(p.name, func(t *testing.T) {
			addr, queue := p.waypoint(t, r)
			c := dial(t, addr)
			out := c.sender("w")
			for i := range n {
				if i == n/4 {
					defer flood(t, addr)()
				}
				must(t, out.Send(ctx(t), durable(fmt.Sprint(i)), &goamqp.SendOptions{Settled: i%100 != 99}))
			}
			// A broker that stalls for seconds may get duplicates.
			stored, next := r.leftovers(t, queue), 0
			for _, m := range stored {
				next += b2i(string(m.GetData()) == fmt.Sprint(next))
			}
			if t.Logf("%d duplicates", len(stored)-n); next != n {
				t.Errorf("message %d is missing", next)
			}
		})
	}
}

// RabbitMQ does not know aborts. It must not store what it has got of a message whose sender was lost.
func TestAbortedMessages(t *testing.T) {
	r := sharedRabbit(t)
	for _, p := range distances() {
		t.Run(p.name, func(t *testing.T) {
			queue := unique("/queues/aborted")
			r.declare(t, queue, quorum)
			proxy := harness.StartProxy(t, r.addr())
			_, port, _ := strings.Cut(proxy.Addr(), ":")
			connector := strings.Replace(r.quietConnector(), fmt.Sprint(r.port), port, 1)
			addr := p.start(t, connector+waypoints+through("w", queue)+routes(" connection: rabbit", "queues"), waypoints+routes("", "queues")).Addr(p.client)
			c := dial(t, addr)
			for _, address := range []string{queue, "w"} {
				out := c.sender(address)
				before, _ := proxy.Bytes()
				lost, err := raw.Dial(addr, raw.Options{})
				must(t, err)
				half := bytes.NewReader(make([]byte, 6<<20))                                                // more than the router gathers
				_ = lost.MustSession().MustSender(address, raw.SenderOptions{}).Stream(12<<20, half, false) // fails halfway
				if !harness.Eventually(harness.Patience, func() bool { n, _ := proxy.Bytes(); return n-before > 1<<20 }) {
					t.Fatal("the message does not reach the broker")
				}
				lost.Abort()
				c.fill(out, 5, 5)
			}
			if n := len(r.leftovers(t, queue)); n != 10 {
				t.Errorf("the queue has %d messages, want 10", n)
			}
		})
	}
}

// BenchmarkWaypoint compares a quorum queue behind auto-links with a direct connection. Through routers,
// the sender runs beside a flood of refused messages. Run it with -benchtime 1x.
func BenchmarkWaypoint(b *testing.B) {
	r := sharedRabbit(b)
	for _, load := range []string{"receive", "send", "send-one"} {
		for _, p := range append([]place{{name: "direct"}}, distances()...) {
			b.Run("load="+load+"/path="+p.name, func(b *testing.B) {
				addr, address := r.addr(), "w"
				if p.name == "direct" {
					address = unique("/queues/direct")
					r.declare(b, address, quorum)
				} else if addr, _ = p.waypoint(b, r); load != "receive" {
					defer flood(b, addr)()
				}
				c := dial(b, addr)
				out := c.sender(address)
				c.fill(out, 1, 1)
				b.ResetTimer()
				n, window := 30000*b.N, 1000
				if load == "send-one" {
					n, window = 1000*b.N, 1
				}
				c.fill(out, n, window)
				if load == "receive" {
					in, limit := c.receiver(address, 1000), ctx(b)
					b.ResetTimer()
					for range n {
						m, err := in.Receive(limit, nil)
						if err != nil || in.AcceptMessage(limit, m) != nil {
							b.Fatal("receiving has failed: ", err)
						}
					}
				}
				b.StopTimer()
				b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "msg/s")
			})
		}
	}
}
