package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"sync"
	"time"
)

// idlePeriod covers sluice's slowest periodic scan of all links.
const idlePeriod = 5 * time.Second

// libraryWindow is the number of messages in flight in the go-amqp workloads. Without such a bound, NATS would disconnect
// its receiver as a slow consumer.
const libraryWindow = 16

type pattern int

const (
	oneWay       pattern = iota // each message goes to one receiver
	fanOut                      // each message goes to every receiver
	requestReply                // each sender has one request outstanding
	idle                        // receivers only
	commands                    // each address gets one message (commands.go)
)

// A workload imitates an application. Unlike a Work (load.go), which sends a fixed number of messages, it runs for a fixed
// time, so that fast and slow servers can be compared in one row.
type workload struct {
	name               string
	pattern            pattern
	topology           topology
	senders, receivers int     // connections
	addresses          int     // with more than one, senders use anonymous links
	pairs              bool    // each sender has its own address, and needs no anonymous link
	workQueue          bool    // the addresses are work queues
	stored             bool    // the server flushes each message to its disk before it acknowledges it
	window             int     // the unacknowledged messages of each sender; 0 if only the server limits them
	groups             int     // the messages take turns in this many message groups; 0 for none
	prefetch           int     // the credit of each receiver; 0 for receiverCredit
	library            bool    // the AMQP clients use go-amqp, and the listeners have the frame size of a new installation
	limit              bool    // the floor runs the workload too, which shows the rate that the clients allow
	procs              int     // GOMAXPROCS of the servers, if it differs from that of the run
	size               int     // body bytes; 0 for a mix of 64 to 1,024
	batch              int     // messages per write
	rate               float64 // messages per second in total; 0 for full speed
	wan                        // between the nodes, or else between senders and server
	subscriptions
	policy
}

// workloads returns all workloads, with counts divided by a factor.
func workloads(divide int) []workload {
	all := []workload{
		{name: "one sender", limit: true},
		{name: "one sender, batched", batch: 64},
		{name: "8 pairs, batched", pairs: true, senders: 8, receivers: 8, addresses: 8, batch: 64},
		{name: "fan-in from 1,000", senders: 1000, receivers: 4, rate: 10_000},
		{name: "fan-out to 200", pattern: fanOut, receivers: 200, rate: 100},
		{name: "one requester", pattern: requestReply},
		{name: "64 requesters", pattern: requestReply, senders: 64},
		{name: "TLS, 4 KiB", topology: singleTLS, size: 4 << 10, batch: 64},
		{name: "two routers", topology: twoNodes, addresses: 100, receivers: 4, batch: 64},
		{name: "30 kB", library: true, limit: true, size: 30_000},
		{name: "200 kB", library: true, limit: true, size: 200_000},
		{name: "900 kB", library: true, limit: true, size: maxLargeBody},
		{name: "30 kB, two routers", library: true, topology: twoNodes, size: 30_000},
		{name: "200 kB, two routers", library: true, topology: twoNodes, size: 200_000},
		{name: "900 kB, two routers", library: true, topology: twoNodes, size: maxLargeBody},
		{name: "fleet of 100,000, two routers", topology: twoNodes, addresses: 100_000, receivers: 100, batch: 64},
		{name: "fleet of 40,000, edge to edge", topology: edgeToEdge, addresses: 40_000, receivers: 100, batch: 64},
		{name: "fleet of 100,000, first messages", pattern: commands, topology: twoNodes, addresses: 100_000, receivers: 100, batch: 64},
		{name: "work queue", workQueue: true},
		{name: "work queue, batched", workQueue: true, batch: 64},
		{name: "work queue, prefetch 1", workQueue: true, batch: 64, prefetch: 1},
		{name: "work queue, prefetch 100", workQueue: true, batch: 64, prefetch: 100},
		{name: "work queue, two routers", workQueue: true, topology: twoNodes, batch: 64},
		{name: "1 message group", workQueue: true, groups: 1, batch: 64},
		{name: "100 message groups", workQueue: true, groups: 100, batch: 64},
		{name: "100,000 message groups", workQueue: true, groups: 100_000, batch: 64},
		{name: "100 message groups, two routers", workQueue: true, topology: twoNodes, groups: 100, batch: 64},
		{name: "stored, one synchronous sender", stored: true, window: 1},
		{name: "stored, 16 synchronous senders", stored: true, window: 1, senders: 16},
		{name: "stored, pipelined", stored: true, window: 250, senders: 4, batch: 64},
		{name: "link route", topology: linkRoute},
		{name: "link route, batched", topology: linkRoute, batch: 64},
		{name: "wildcard, 1 of 10", addresses: 100, batch: 64, subscriptions: subscriptions{wildcard: true, unmatched: 9}},
		{name: "wildcard, 1 of 10,000", addresses: 100, batch: 64, subscriptions: subscriptions{wildcard: true, unmatched: 9999}},
		{name: "one shared subscription", addresses: 100, receivers: 3, batch: 64, subscriptions: subscriptions{wildcard: true, shares: 1}},
		{name: "two shared subscriptions", addresses: 100, receivers: 6, batch: 64, subscriptions: subscriptions{wildcard: true, shares: 2}},
		{name: "one shared subscription, edge router", topology: edgeNode, receivers: 3, batch: 64, subscriptions: subscriptions{wildcard: true, shares: 1}},
		{name: "one shared subscription, edge router, anonymous", topology: edgeNode, addresses: 100, receivers: 3, batch: 64, subscriptions: subscriptions{wildcard: true, shares: 1}},
		{name: "topic, 8 subscribers", pattern: fanOut, receivers: 8, batch: 64, subscriptions: subscriptions{topic: true}},
		{name: "multicast, 8 receivers", pattern: fanOut, receivers: 8, batch: 64},
		{name: "durable, 1 of 1,000 topics", batch: 64, subscriptions: durables(1000, false)},
		{name: "durable, 1 of 10,000 topics", batch: 64, subscriptions: durables(10_000, false)},
		{name: "durable, 1 of 1,000 selectors", batch: 64, subscriptions: durables(1000, true)},
		{name: "durable, 1 of 10,000 selectors", batch: 64, subscriptions: durables(10_000, true)},
		{name: "durable, 1 of 10,000 topics, edge router", topology: edgeNode, batch: 64, subscriptions: durables(10_000, false)},
		{name: "multicast, no selector", pattern: fanOut, batch: 64},
		{name: "selector, 1 of 1", pattern: fanOut, batch: 64, subscriptions: subscriptions{selector: true}},
		{name: "selector, 1 of 1,000", pattern: fanOut, batch: 64, subscriptions: subscriptions{selector: true, unmatched: 999}},
		{name: "selector with OR, 1 of 1,000", pattern: fanOut, batch: 64, subscriptions: subscriptions{selector: true, orOwner: true, unmatched: 999}},
		{name: "policy, 1 prefix", addresses: 50, batch: 64, policy: policy{prefixes: 1}},
		{name: "policy, 3,000 prefixes", addresses: 50, batch: 64, policy: policy{prefixes: 3000}},
		{name: "policy, 3,000 prefixes with ${user}", addresses: 50, batch: 64, policy: policy{prefixes: 3000, perUser: true}},
		{name: "50 ms RTT, 15 kB", wan: wan{rtt: 50 * time.Millisecond}, size: maxBodySize, batch: 64},
		{name: "WAN, sender", wan: longLink, size: 10 << 10, batch: 64},
		{name: "WAN, two routers", wan: longLink, topology: twoNodes, size: 10 << 10, batch: 64},
		{name: "WAN, edge uplink", wan: longLink, topology: edgeNode, size: 10 << 10, batch: 64},
		{name: "16 Ps, one requester", procs: 16, pattern: requestReply},
		{name: "16 Ps, 64 requesters", procs: 16, pattern: requestReply, senders: 64},
		{name: "16 Ps, fan-in from 1,000", procs: 16, senders: 1000, receivers: 4, rate: 10_000},
		{name: "16 Ps, 8 pairs, batched", procs: 16, pairs: true, senders: 8, receivers: 8, addresses: 8, batch: 64},
		{name: "1,000 idle connections", pattern: idle, receivers: 1000},
		{name: "1,000 idle TLS connections", pattern: idle, topology: singleTLS, receivers: 1000},
		{name: "100,000 idle addresses", pattern: idle, receivers: 100, addresses: 100_000},
		{name: "10,000 idle durable subscriptions", pattern: idle, subscriptions: durables(10_000, false)},
	}
	// A count of two or more stays at least two, which preserves the shape of the workload.
	shrink := func(n int) int { return max(n/divide, min(n, 2), 1) }
	for i := range all {
		w := &all[i]
		w.receivers, w.addresses, w.batch = shrink(w.receivers), shrink(w.addresses), shrink(w.batch)
		w.unmatched /= divide
		w.rtt /= time.Duration(divide)
		if w.pattern != idle {
			w.senders = shrink(w.senders)
		}
	}
	return all
}

// copies is the number of deliveries per message.
func (w *workload) copies() int64 {
	if w.pattern == fanOut {
		return int64(w.receivers)
	}
	return int64(max(w.shares, 1))
}

// measuresLatency reports whether the workload's latency is meaningful. At saturation it is not, because it reflects only
// buffer sizes.
func (w *workload) measuresLatency() bool { return w.rate > 0 || w.pattern == requestReply }

// A result holds the rounds of one workload on one server; none if the server
// does not support the workload.
type result struct {
	rounds []Outcome
	err    error
}

// runWorkloads measures the selected workloads and prints their tables. A
// failure marks its cell; only a failure of sluice is also returned.
func (b *bench) runWorkloads(ctx context.Context, out io.Writer, o options, only *regexp.Regexp) error {
	servers, err := o.servers()
	if err != nil {
		return err
	}
	// traffic.pace occupies a processor while it sleeps in a system call.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1))
	report := newReport(servers)
	var failures []error
	for _, w := range workloads(o.divide) {
		if !only.MatchString(w.name) {
			continue
		}
		b.say("%s", w.name)
		results := b.measureWorkload(ctx, w, servers, o.repeats, o.round)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for i, r := range results {
			if r.err == nil {
				continue
			}
			b.say("  %s: %v", servers[i].name, r.err)
			if servers[i].kind == sluiceServer {
				failures = append(failures, fmt.Errorf("%s: %s: %w", w.name, servers[i].name, r.err))
			}
		}
		report.add(w, results)
	}
	return errors.Join(append(failures, report.print(out))...)
}

// measureWorkload starts every server afresh. The servers take turns, round by
// round, so that a change in the machine's load affects them alike.
func (b *bench) measureWorkload(ctx context.Context, w workload, servers []server, repeats int, length time.Duration) []result {
	results, loads := make([]result, len(servers)), make([]*traffic, len(servers))
	for i, s := range servers {
		if !s.supports(w) {
			continue
		}
		d := &deployment{server: s, topics: w.usesTopics(), workQueue: w.workQueue, groups: w.groups > 0, largeFrames: w.library, gomaxprocs: w.procs, policy: w.policy}
		if w.stored { // NATS is then JetStream, which has acknowledgements
			d.stored, d.presettled = true, false
		}
		defer d.stop()
		results[i].err = d.start(ctx, b.dir, w.topology, w.wan)
		loads[i] = newTraffic(ctx, w, d)
		defer loads[i].cancel()
	}
	// step applies f to the servers that have not failed.
	step := func(concurrently bool, f func(*traffic, *result) error) {
		var wg sync.WaitGroup
		for i, t := range loads {
			if r := &results[i]; t != nil && r.err == nil {
				wg.Go(func() { r.err = f(t, r) })
			}
			if !concurrently {
				wg.Wait()
			}
		}
		wg.Wait()
	}
	step(true, func(t *traffic, _ *result) error { return t.connect() })
	if w.pattern == commands {
		after := afterCommands / time.Duration(b.divide)
		step(true, func(t *traffic, _ *result) error { return t.measureIdle(after / 4) })
		step(false, (*traffic).sendCommands)
		step(true, func(t *traffic, r *result) error { return t.addLaterCost(&r.rounds[0], after) })
		return results
	}
	if w.pattern == idle {
		repeats, length = 1, idlePeriod
	}
	length = max(length/time.Duration(b.divide), minRoundTrips*w.rtt)
	concurrently := w.pattern == idle || w.bandwidth > 0 // CPU is not the limit
	step(concurrently, func(t *traffic, _ *result) error {
		_, err := t.round(length / 4) // warm-up
		return err
	})
	for range repeats {
		step(concurrently, func(t *traffic, r *result) error {
			o, err := t.round(length)
			r.rounds = append(r.rounds, o)
			return err
		})
	}
	return results
}
