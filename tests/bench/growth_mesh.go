package main

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// edges measures the cost of a message to an address for which every edge router has a receiver and a sender. This program
// simulates the edge routers.
func (g *growth) edges() error {
	var costs [2]float64
	sizes := [2]int{g.size(100, 2), g.connectionCount(4000, 4)}
	for i, n := range sizes {
		var err error
		if costs[i], err = g.edgeService(n); err != nil {
			return err
		}
		g.add(number(costs[i]), "a message to a service at %s edge routers: CPU µs", n)
	}
	g.add(times(costs[1], costs[0]), "%s edge routers to %s", sizes[1], sizes[0])
	return nil
}

func (g *growth) edgeService(n int) (float64, error) {
	d, nodes, err := g.deploy(hubNode, 1)
	defer d.stop()
	if err != nil {
		return 0, err
	}
	t := newService(g, d, 1, 300)
	defer t.cancel()
	watchdog := t.watchdog(2 * stepTimeout)
	defer watchdog.Stop()
	err = each(n, func(i int) error {
		c, err := t.addWorker(loopback(nodes[0].meshPort), fmt.Sprint("site-", i))
		if err == nil {
			c.openSender(t.targets[0])
		}
		return errors.Join(err, t.err())
	})
	if err == nil {
		err = t.connectSender(0)
	}
	if err != nil {
		return 0, err
	}
	t.probe()
	watchdog.Stop()
	g.pause(time.Second)
	return g.messageCost(t)
}

// newService returns traffic to one address, whose workers and senders are yet to connect.
func newService(g *growth, d *deployment, senders int, rate float64) *traffic {
	t := newTraffic(g.ctx, workload{senders: senders, receivers: 1, addresses: 1, rate: rate}, d)
	t.targets = []string{"work"}
	return t
}

// addWorker connects a competing receiver: a client, or the edge router with the given id.
func (t *traffic) addWorker(addr, edgeID string) (client, error) {
	c, err := t.dial(addr, clientOptions{
		readBuffer: smallRead, competing: true, edgeID: edgeID,
		onMessage: func(_ client, payload []byte, _ string) { t.record(0, t.stampOf(payload)) },
	})
	if err != nil {
		return nil, err
	}
	c.subscribe(t.targets)
	return c, t.err()
}

// messageCost returns the median CPU time of a message in µs, after subtracting the CPU time of the idle servers.
func (g *growth) messageCost(t *traffic) (float64, error) {
	idle := g.idleShare(t.deployment, 2*time.Second)
	rounds := make([]Outcome, g.repeats)
	for i := range rounds {
		o, err := t.round(g.duration(1500 * time.Millisecond))
		if err != nil {
			return 0, err
		}
		o.CPU = max(o.CPU-time.Duration(idle*float64(o.Elapsed)), 0)
		rounds[i] = o
	}
	return median(rounds, cost), nil
}

// mesh measures a service with a worker and a sender at every node, and then short-lived addresses.
func (g *growth) mesh() error {
	d, nodes, err := g.deploy(meshNode, g.size(30, 3))
	defer d.stop()
	if err != nil {
		return err
	}
	if err := g.converge(d, nodes); err != nil {
		return err
	}
	t := newService(g, d, len(nodes), 1000)
	watchdog := t.watchdog(stepTimeout)
	defer watchdog.Stop()
	for i, n := range nodes {
		d.ingress = n.addr()
		if _, err := t.addWorker(n.addr(), ""); err != nil {
			return err
		}
		if err := t.connectSender(i); err != nil {
			return err
		}
	}
	t.probe()
	watchdog.Stop()
	g.pause(2 * time.Second)
	micros, err := g.messageCost(t)
	if err != nil {
		return err
	}
	g.add(number(micros), "a message to a service with a worker at each of %s routers: CPU µs", len(nodes))
	return g.churn(d, nodes)
}

// converge waits until the first node reaches all others, and then until the mesh is quiet.
func (g *growth) converge(d *deployment, nodes []node) error {
	t := newTraffic(g.ctx, workload{senders: 1, addresses: len(nodes)}, d)
	defer t.watchdog(2 * stepTimeout).Stop()
	addresses := make([]string, len(nodes))
	for i, n := range nodes {
		addresses[i] = fmt.Sprint("here.", i)
		c, err := t.dial(n.addr(), clientOptions{readBuffer: smallRead, onMessage: func(_ client, payload []byte, _ string) { t.record(0, t.stampOf(payload)) }})
		if err != nil {
			return err
		}
		c.subscribe(addresses[i : i+1])
	}
	if err := reach(t, addresses); err != nil {
		return err
	}
	const quietBytes = 10_000 // bytes per second and node
	g.pause(6 * time.Second)
	for range 20 {
		before := d.written()
		if g.pause(time.Second); d.written()-before < int64(quietBytes*len(nodes)) {
			break
		}
	}
	return t.err()
}

// churn measures the bytes that the servers write for short-lived devices, each of which connects to one node and attaches a
// receiver. The figure includes the servers' replies to the devices.
func (g *growth) churn(d *deployment, nodes []node) error {
	const lifetime = 300 * time.Millisecond
	written := func(during func()) (bytes, seconds float64) {
		before, start := d.written(), time.Now()
		during()
		return float64(d.written() - before), time.Since(start).Seconds()
	}
	g.pause(time.Second)
	idleBytes, idleSeconds := written(func() { g.pause(3 * time.Second) })
	for _, load := range []struct{ rate, devices int }{{10, 40}, {200, 300}} {
		errs := make([]error, g.size(load.devices, 2))
		bytes, seconds := written(func() {
			var devices sync.WaitGroup
			for i := range errs {
				devices.Go(func() {
					sleep(g.ctx, time.Duration(i)*time.Second/time.Duration(load.rate))
					errs[i] = g.visit(d, nodes[i%len(nodes)].addr(), fmt.Sprintf("reply.%d.%d", load.rate, i), lifetime)
				})
			}
			devices.Wait()
			g.pause(1500 * time.Millisecond)
		})
		if err := errors.Join(errs...); err != nil {
			return err
		}
		bytes = max(bytes-idleBytes/idleSeconds*seconds, 0)
		g.add(number(bytes/float64(len(errs)*len(nodes))), "a short-lived address, %s a second: bytes for each of %s routers", load.rate, len(nodes))
	}
	return nil
}

// visit receives from an address for a while, and disconnects.
func (g *growth) visit(d *deployment, addr, address string, lifetime time.Duration) error {
	t := newTraffic(g.ctx, workload{}, d)
	defer t.cancel()
	defer t.watchdog(stepTimeout).Stop()
	c, err := t.dial(addr, clientOptions{readBuffer: smallRead, onMessage: func(client, []byte, string) {}})
	if err != nil {
		return err
	}
	c.subscribe([]string{address})
	g.pause(lifetime)
	return t.err()
}
