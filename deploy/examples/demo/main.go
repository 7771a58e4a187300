package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

func main() {
	step := flag.Duration("step", 6*time.Second, "the approximate `duration` of each step")
	flag.Parse()
	d := newDemo(log.New(os.Stdout, "", 0), int64(step.Seconds()*rate))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute+*step*20)
	defer cancel()
	if err := d.run(ctx); err != nil {
		log.Fatal(err)
	}
}

type demo struct {
	out             *log.Logger
	ordersPerStep   int64
	mesh            mesh
	orders, reports *traffic
	romeStopping    atomic.Bool
}

func newDemo(out *log.Logger, ordersPerStep int64) *demo {
	return &demo{
		out:           out,
		ordersPerStep: ordersPerStep,
		mesh:          mesh{},
		orders:        &traffic{address: "orders"},
		reports:       &traffic{address: "reports"},
	}
}

// run returns when all routers and clients have stopped.
func (d *demo) run(ctx context.Context) error {
	defer d.mesh.close()
	for _, id := range []string{"shop", "paris", "rome"} {
		if err := d.mesh.start(id); err != nil {
			return err
		}
	}
	d.out.Printf("Producers at the router shop send to workers at the routers paris and rome.")
	d.out.Printf("Watch them in the console: %s/console/\n\n", httpURL(d.mesh["shop"]))

	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	startClient := func(id string, client func(context.Context, string) error) {
		url := d.mesh[id].URL()
		clients.Go(func() {
			err := client(ctx, url)
			if id == "rome" && d.romeStopping.Load() {
				return
			}
			if err != nil {
				cancel(fmt.Errorf("a client of %s: %w", id, err))
			}
		})
	}
	startClient("rome", d.orders.work)
	startClient("paris", d.orders.work)
	startClient("paris", d.reports.workAndReconnect)
	startClient("shop", d.orders.produce)
	startClient("shop", d.reports.produce)
	flowing := func() bool { return d.orders.received.Load() > 0 && d.reports.received.Load() > 0 }
	if err := waitUntil(ctx, flowing); err != nil {
		return err
	}
	if err := d.play(ctx); err != nil {
		return err
	}
	return errors.Join(d.finish(ctx, d.orders), d.finish(ctx, d.reports))
}

// play causes the faults, and prints a row of measurements for each step.
func (d *demo) play(ctx context.Context) error {
	steps := []struct {
		title string
		begin func()
	}{
		{"All workers keep up", func() {}},
		{"The report worker stalls", func() { d.reports.stalled.Store(true) }},
		{"  its producer waits", func() {}},
		{"  and memory stays flat", func() {}},
		{"The report worker resumes", func() { d.reports.stalled.Store(false) }},
		{"The router rome stops", func() {
			d.romeStopping.Store(true)
			d.mesh.stop("rome")
		}},
	}
	d.out.Printf("%-26s %10s %10s %10s %12s", "", "orders", "reports", "report", "router")
	d.out.Printf("%-26s %10s %10s %10s %12s", "", "done/s", "sent/s", "backlog", "buffers")
	for _, step := range steps {
		start := time.Now()
		orders := d.orders.received.Load()
		reports := d.reports.sent.Load()
		step.begin()
		goal := d.orders.received.Load() + d.ordersPerStep
		if err := waitUntil(ctx, func() bool { return d.orders.received.Load() >= goal }); err != nil {
			return err
		}
		seconds := time.Since(start).Seconds()
		orderRate := float64(d.orders.received.Load()-orders) / seconds
		reportRate := float64(d.reports.sent.Load()-reports) / seconds
		backlog := max(0, d.reports.sent.Load()-d.reports.received.Load()) // a worker may count a message first
		bytes, err := d.mesh.bufferBytes()
		if err != nil {
			return err
		}
		d.out.Printf("%-26s %10.0f %10.0f %10d %8.1f MiB", step.title, orderRate, reportRate, backlog, bytes/(1<<20))
	}
	d.out.Println()
	return nil
}

// finish stops a producer, and compares the number of messages sent with the number that the workers have received.
func (d *demo) finish(ctx context.Context, t *traffic) error {
	t.stopping.Store(true)
	if err := waitUntil(ctx, t.finished.Load); err != nil {
		return err
	}
	sent := t.sent.Load()
	received := t.received.Load()
	d.out.Printf("%d of %d %s arrived: %d lost, %d resent, %d duplicated.",
		received, sent, t.address, sent-received, t.resent.Load(), t.duplicates.Load())
	if received != sent {
		return fmt.Errorf("%s were lost", t.address)
	}
	return nil
}
