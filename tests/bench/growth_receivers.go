package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	goamqp "github.com/Azure/go-amqp"
)

// pollingWorker measures the cost of a job whose only worker attaches for each job, beside producers that send nothing.
func (g *growth) pollingWorker() error {
	for _, c := range []struct {
		where    string
		topology topology
	}{{"one router", single}, {"two routers", twoNodes}} {
		for _, producers := range []int{g.size(30, 1), g.connectionCount(3000, 2)} {
			cost, err := g.pollCost(c.topology, producers)
			if err != nil {
				return err
			}
			g.add(number(cost), "a polling worker's job beside %s idle producers, "+c.where+": CPU µs", producers)
		}
	}
	return nil
}

// pollCost returns the routers' mean CPU time for one job in µs, after subtracting the CPU time of the idle routers.
func (g *growth) pollCost(top topology, producers int) (float64, error) {
	d := &deployment{server: g.server, workQueue: true}
	defer d.stop()
	if err := d.start(g.ctx, g.dir, top, wan{}); err != nil {
		return 0, err
	}
	t := newTraffic(g.ctx, workload{}, d)
	defer t.cancel()
	defer t.watchdog(2 * stepTimeout).Stop()
	address, _ := d.address(0, false)
	err := each(producers, func(int) error {
		c, err := t.dial(d.ingress, clientOptions{readBuffer: smallRead})
		if err == nil {
			c.openSender(address)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	poll, err := newPoller(t.ctx, d, address)
	if err != nil {
		return 0, err
	}
	if err := poll(); err != nil { // waits for the routers to connect
		return 0, err
	}
	g.pause(time.Second)
	idle := g.idleShare(d, 2*time.Second)
	jobs := g.size(60, 2)
	before, _ := d.usage()
	start := time.Now()
	for range jobs {
		g.pause(50 * time.Millisecond) // so that the other router learns that the worker has left
		if err := poll(); err != nil {
			return 0, errors.Join(err, t.err())
		}
	}
	after, _ := d.usage()
	cpu := max(after-before-time.Duration(idle*float64(time.Since(start))), 0)
	return float64(cpu.Microseconds()) / float64(jobs), t.err()
}

// newPoller connects a producer and a worker. The function that it returns sends one job, for which the worker attaches and
// detaches.
func newPoller(ctx context.Context, d *deployment, address string) (poll func() error, err error) {
	producer, err := openSession(ctx, "amqp://"+d.ingress, nil)
	if err != nil {
		return nil, err
	}
	sender, err := producer.NewSender(ctx, address, nil)
	if err != nil {
		return nil, err
	}
	worker, err := openSession(ctx, "amqp://"+d.egress, nil)
	if err != nil {
		return nil, err
	}
	return func() error {
		receiver, err := worker.NewReceiver(ctx, address, nil)
		if err != nil {
			return err
		}
		sent := make(chan error, 1)
		go func() { sent <- sender.Send(ctx, goamqp.NewMessage([]byte("job")), nil) }()
		job, err := receiver.Receive(ctx, nil)
		if err != nil {
			return err
		}
		return errors.Join(receiver.AcceptMessage(ctx, job), <-sent, receiver.Close(ctx))
	}, nil
}

// newReceiver measures the time from the attach of an address's first receiver to its first message from another node.
func (g *growth) newReceiver() error {
	d, _, err := g.deploy(meshNode, 2)
	defer d.stop()
	if err != nil {
		return err
	}
	t := newTraffic(g.ctx, workload{}, d)
	defer t.watchdog(stepTimeout).Stop()
	waits := make([]time.Duration, 1+g.size(20, 2))
	for i := range waits {
		g.pause(100 * time.Millisecond)
		if waits[i], err = t.awaitFirstMessage(fmt.Sprint("new.", i)); err != nil {
			return err
		}
	}
	waits = waits[1:] // the first includes the time in which the nodes connect
	g.add(number(median(waits, func(d *time.Duration) float64 { return d.Seconds() * 1000 })), "a new receiver's first message from another node: ms")
	return nil
}

// awaitFirstMessage attaches a receiver, and returns how long it waits for a sender that is connected already. The sender
// repeats its message, because NATS drops those that come before the subscription.
func (t *traffic) awaitFirstMessage(address string) (time.Duration, error) {
	var arrived atomic.Int64
	receiver, err := t.dial(t.deployment.egress, clientOptions{
		readBuffer: smallRead, onMessage: func(client, []byte, string) { arrived.CompareAndSwap(0, t.now()) },
	})
	if err != nil {
		return 0, err
	}
	sender, err := t.dial(t.deployment.ingress, clientOptions{readBuffer: smallRead})
	if err != nil {
		return 0, err
	}
	sender.openSender(address)
	began := t.now()
	receiver.subscribe([]string{address})
	for arrived.Load() == 0 && t.err() == nil {
		sender.awaitCredit()
		sender.send(message{to: address})
		sender.flush()
		sleepPrecisely(50 * time.Microsecond)
	}
	return time.Duration(arrived.Load() - began), t.err()
}
