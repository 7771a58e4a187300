package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// growth measures how cost depends on the size of a deployment. Each step starts its own servers.
type growth struct {
	*bench
	ctx     context.Context // ends with the step, and closes its connections
	server  server
	repeats int
	facts   []Fact
}

var growthSteps = []struct {
	name string
	nats bool // NATS runs it too
	run  func(*growth) error
}{
	{"edge routers", false, (*growth).edges},
	{"mesh", true, (*growth).mesh},
	{"polling worker", false, (*growth).pollingWorker},
	{"new receiver", true, (*growth).newReceiver},
	{"declared subscriptions", false, (*growth).declaredSubscriptions},
	{"stat traffic", false, (*growth).statTraffic},
	{"console", false, (*growth).console},
	{"remote addresses", true, (*growth).remoteAddresses},
	{"connections", true, (*growth).connections},
	{"TLS connections", false, (*growth).tlsConnections},
}

// runGrowth runs the steps whose names match, and prints a table with a column per server.
func (b *bench) runGrowth(ctx context.Context, out io.Writer, o options, only *regexp.Regexp) error {
	servers, err := o.servers()
	if err != nil {
		return err
	}
	servers = slices.DeleteFunc(servers, func(s server) bool { return s.kind != natsServer && (s.kind != sluiceServer || s.presettled) })
	table := &Table{Head: []string{"growth"}}
	for _, s := range servers {
		table.Head = append(table.Head, s.name)
	}
	for _, step := range growthSteps {
		for column, s := range servers {
			if !only.MatchString(step.name) || s.kind == natsServer && !step.nats {
				continue
			}
			b.say("growth: %s, %s", step.name, s.name)
			stepCtx, cancel := context.WithCancel(ctx)
			g := &growth{bench: b, ctx: stepCtx, server: s, repeats: o.repeats}
			err := step.run(g)
			if cancel(); err != nil {
				return fmt.Errorf("%s, %s: %w", step.name, s.name, err)
			}
			for _, f := range g.facts {
				table.set(f.Name, 1+column, f.Value)
			}
		}
	}
	table.Print(out)
	return nil
}

// set fills a cell in the row with the given name. It adds the row if necessary.
func (t *Table) set(name string, column int, value string) {
	i := slices.IndexFunc(t.Cells, func(row []string) bool { return row[0] == name })
	if i < 0 {
		i = len(t.Cells)
		t.Cells = append(t.Cells, append([]string{name}, slices.Repeat([]string{none}, len(t.Head)-1)...))
	}
	t.Cells[i][column] = value
}

func (g *growth) add(value, format string, counts ...int) {
	args := make([]any, len(counts))
	for i, n := range counts {
		args[i] = thousands(int64(n))
	}
	g.facts = append(g.facts, Fact{fmt.Sprintf(format, args...), value})
}

func (g *growth) size(full, least int) int { return max(full/g.divide, least) }

func (g *growth) duration(full time.Duration) time.Duration {
	return max(full/time.Duration(g.divide), 20*time.Millisecond)
}

func (g *growth) pause(full time.Duration) { sleep(g.ctx, g.duration(full)) }

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// connectionCount is like size, but first limits full to the available file descriptors.
func (g *growth) connectionCount(full, least int) int {
	return g.size(min(full, descriptorLimit()-spareFDs), least)
}

// deploy starts nodes, each connected to up to three of those before it. Call stop even if it fails.
func (g *growth) deploy(top topology, count int) (d *deployment, nodes []node, err error) {
	d = &deployment{server: g.server}
	if d.dir, err = os.MkdirTemp(g.dir, ""); err != nil {
		return d, nil, err
	}
	ports, err := freePorts(2 * count)
	if err != nil {
		return d, nil, err
	}
	for i := range count {
		n := node{topology: top, dir: d.dir, port: ports[2*i], meshPort: ports[2*i+1]}
		for _, earlier := range []int{i - 1, i / 2, i / 5} {
			if i > 0 && !slices.Contains(n.peers, nodes[earlier].meshPort) {
				n.peers = append(n.peers, nodes[earlier].meshPort)
			}
		}
		args := d.args
		if i > 0 { // only the first node gets -args, which may name a port
			args = args[:min(len(args), 1)]
		}
		if err := d.startNode(g.ctx, n, args); err != nil {
			return d, nil, err
		}
		nodes = append(nodes, n)
	}
	d.ingress, d.egress = nodes[0].addr(), nodes[count-1].addr()
	return d, nodes, nil
}

// idleShare measures the fraction of a core that the servers use without load.
func (g *growth) idleShare(d *deployment, full time.Duration) float64 {
	before, _ := d.usage()
	start := time.Now()
	g.pause(full)
	after, _ := d.usage()
	return (after - before).Seconds() / time.Since(start).Seconds()
}

// attachDevices opens the given number of connections to addr, each with the given number of receiving links. Every link has
// its own address. It returns the last address of each connection.
func attachDevices(t *traffic, addr string, connections, links int) (last []string, err error) {
	const batch = 500 // attaches that fit into the socket buffers
	defer t.watchdog(2 * stepTimeout).Stop()
	last = make([]string, connections)
	return last, each(connections, func(i int) error {
		c, err := t.dial(addr, clientOptions{readBuffer: smallRead, onMessage: func(_ client, payload []byte, _ string) { t.record(i, t.stampOf(payload)) }})
		if err != nil {
			return err
		}
		addresses := make([]string, links)
		for j := range addresses {
			addresses[j] = fmt.Sprint("device.", i*links+j)
		}
		for part := range slices.Chunk(addresses, batch) {
			c.subscribe(part)
		}
		last[i] = addresses[links-1]
		return t.err()
	})
}

// reach waits until a sender at the ingress has reached each of the addresses.
func reach(t *traffic, addresses []string) error {
	defer t.watchdog(stepTimeout).Stop()
	t.targets = addresses
	if err := t.connectSender(0); err != nil {
		return err
	}
	t.probe()
	return t.err()
}

// remoteAddresses measures the memory that a node needs for each unused address whose receiver is at another node.
func (g *growth) remoteAddresses() error {
	const connections = 10
	links := g.size(100_000/connections, 1)
	d, _, err := g.deploy(meshNode, 2)
	defer d.stop()
	if err != nil {
		return err
	}
	g.pause(time.Second)
	before, _ := memoryOf(d.pids[0])
	t := newTraffic(g.ctx, workload{senders: 1, addresses: connections}, d)
	last, err := attachDevices(t, d.egress, connections, links)
	if err != nil {
		return err
	}
	if err := reach(t, last); err != nil {
		return err
	}
	g.pause(2 * time.Second)
	g.add(kibEach(d.pids[0], before, connections*links), "an address of another router, of %s: KiB RSS", connections*links)
	return t.err()
}

func (g *growth) connections() error {
	n := g.connectionCount(10_000, 2)
	d, _, err := g.deploy(single, 1)
	defer d.stop()
	if err != nil {
		return err
	}
	g.pause(time.Second)
	before, _ := memoryOf(d.pids[0])
	t := newTraffic(g.ctx, workload{}, d)
	if _, err := attachDevices(t, d.egress, n, 1); err != nil {
		return err
	}
	g.pause(3 * time.Second)
	g.add(kibEach(d.pids[0], before, n), "a connection with a receiver, of %s: KiB RSS", n)
	return t.err()
}

func kibEach(pid int, before int64, n int) string {
	after, _ := memoryOf(pid)
	return number(float64(max(after-before, 0)) / 1024 / float64(n))
}

// written is how many bytes the servers have written, to sockets and elsewhere.
func (d *deployment) written() (sum int64) {
	for _, pid := range d.pids {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid)) // without it, the figure is unknown
		if _, rest, ok := strings.Cut(string(text), "wchar:"); ok {
			var n int64
			_, _ = fmt.Sscan(rest, &n)
			sum += n
		}
	}
	return sum
}
