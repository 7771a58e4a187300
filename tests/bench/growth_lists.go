package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp/encoding"
)

func (g *growth) statTraffic() error {
	var costs [2]float64
	sizes := [2]int{g.size(10_000, 10), g.size(40_000, 40)}
	for i, n := range sizes {
		var err error
		if costs[i], err = g.listCost(n); err != nil {
			return err
		}
		g.add(number(costs[i]), "stat traffic, %s addresses: CPU ms", n)
	}
	g.add(times(costs[1], costs[0]), "stat traffic, %s addresses to %s", sizes[1], sizes[0])
	return nil
}

// listCost returns the router's median CPU time for one "sluice stat traffic", in milliseconds.
func (g *growth) listCost(addresses int) (float64, error) {
	const connections = 10
	d, _, err := g.deploy(single, 1)
	defer d.stop()
	if err != nil {
		return 0, err
	}
	t := newTraffic(g.ctx, workload{}, d)
	defer t.cancel()
	if _, err := attachDevices(t, d.egress, connections, addresses/connections); err != nil {
		return 0, err
	}
	g.pause(time.Second)
	costs := make([]time.Duration, g.repeats)
	for i := range costs {
		before, _ := d.usage()
		out, err := exec.CommandContext(g.ctx, d.program, "stat", "--url", "amqp://"+d.ingress, "traffic").CombinedOutput()
		if listed, want := bytes.Count(out, []byte("device.")), addresses/connections*connections; err != nil || listed != want {
			return 0, errors.Join(fmt.Errorf("%d of %d addresses are listed: %.200s", listed, want, out), err)
		}
		after, _ := d.usage()
		costs[i] = after - before
	}
	return median(costs, func(d *time.Duration) float64 { return d.Seconds() * 1000 }), nil
}

// console measures the CPU cost of an open console, and its effect on the latency of 1,000 messages a second.
func (g *growth) console() error {
	const links = 10
	connections := g.connectionCount(10_000, 2)
	d, _, err := g.deploy(single, 1)
	defer d.stop()
	if err != nil {
		return err
	}
	if _, err := attachDevices(newTraffic(g.ctx, workload{}, d), d.egress, connections, links); err != nil {
		return err
	}
	t := newTraffic(g.ctx, workload{senders: 1, receivers: 1, addresses: 1, rate: 1000}, d)
	if err := t.connect(); err != nil {
		return err
	}
	c, err := dialConsole(g.ctx, d.ingress)
	if err != nil {
		return err
	}
	defer func() { _ = c.conn.Close() }() // the router is about to be killed
	period, err := c.refresh(g.ctx)
	if err != nil {
		return err
	}
	g.pause(3 * time.Second)
	period = g.duration(period)
	without, err := t.round(period / 2)
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- c.watch(g.ctx, period) }()
	with, err := t.round(period)
	if err := errors.Join(err, <-done); err != nil {
		return err
	}
	share := func(o Outcome) float64 { return 100 * ratio(o.CPU.Seconds(), o.Elapsed.Seconds()) }
	g.add(fmt.Sprintf("%.1f", share(with)-share(without)), "an open console at %s addresses: %% of a core", connections*links)
	g.add(fmt.Sprintf("%s / %s", thousands(with.P99.Microseconds()), thousands(without.P99.Microseconds())), "p99 of other traffic with / without it: µs")
	return nil
}

// These constants mirror the console's code in router/control/web/console/page.
const (
	consoleInterval    = 2 * time.Second
	consolePausePerRow = 200 * time.Microsecond
	consolePage        = 500
	consoleRows        = 1000
	consoleMaxRead     = 20_000
)

// A consoleClient makes the requests of the console's first page.
type consoleClient struct {
	conn     *goamqp.Conn
	requests *goamqp.Sender
	replies  *goamqp.Receiver
}

func dialConsole(ctx context.Context, addr string) (c *consoleClient, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	c = new(consoleClient)
	if c.conn, err = goamqp.Dial(ctx, "amqp://"+addr, nil); err != nil {
		return nil, err
	}
	session, err := c.conn.NewSession(ctx, nil)
	if err == nil {
		c.replies, err = session.NewReceiver(ctx, "", &goamqp.ReceiverOptions{DynamicAddress: true, Credit: 10})
	}
	if err == nil {
		c.requests, err = session.NewSender(ctx, "$management", nil)
	}
	if err != nil {
		return nil, errors.Join(err, c.conn.Close())
	}
	return c, nil
}

// watch makes the console's requests for one period: it fetches all lists once, and then the problems at every
// consoleInterval.
func (c *consoleClient) watch(ctx context.Context, period time.Duration) error {
	end := time.Now().Add(period)
	_, err := c.refresh(ctx)
	for err == nil && time.Until(end) > consoleInterval {
		sleep(ctx, consoleInterval)
		_, err = c.query(ctx, "problem", nil, map[string]any{})
	}
	return err
}

// refresh fetches all lists, and returns the interval at which the console would repeat that.
func (c *consoleClient) refresh(ctx context.Context) (period time.Duration, err error) {
	roles := func(attributes []any, in ...any) map[string]any {
		return map[string]any{"where": []any{map[string]any{"attributes": attributes, "in": in}}}
	}
	for _, q := range []struct {
		entity     string
		attributes []any
		selection  map[string]any
	}{
		{"connection", []any{"container", "role"}, roles([]any{"role"}, "edge")},
		{"connection", []any{"identity", "container", "role", "dir", "bytesIn", "bytesOut"}, roles([]any{"role", "identity", "container"}, "inter-router", "edge", "route-container")},
		{"traffic", nil, map[string]any{"orderBy": []any{"-stuckReceivers", "full", "-waiting", "-unsettled", "-fromClients", "-toClients"}, "limit": int32(consoleRows), "totals": true}},
		{"problem", nil, map[string]any{}},
	} {
		listed, err := c.query(ctx, q.entity, q.attributes, q.selection)
		if err != nil {
			return 0, err
		}
		period += time.Duration(listed) * consolePausePerRow
	}
	return max(period, consoleInterval), nil
}

// query reads all pages of a selection, and returns how many entities the router has listed for it.
func (c *consoleClient) query(ctx context.Context, entity string, attributes []any, body map[string]any) (listed int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	body["attributeNames"] = append([]any{}, attributes...)
	for offset := 0; offset < consoleMaxRead; offset += consolePage {
		err := c.requests.Send(ctx, &goamqp.Message{
			Properties:            &goamqp.MessageProperties{ReplyTo: new(c.replies.Address())},
			ApplicationProperties: map[string]any{"operation": "QUERY", "entityType": entity, "offset": int32(offset), "count": int32(consolePage)},
			Value:                 body,
		}, nil)
		if err != nil {
			return 0, err
		}
		reply, err := c.replies.Receive(ctx, nil)
		if err == nil {
			err = c.replies.AcceptMessage(ctx, reply)
		}
		if err != nil {
			return 0, err
		}
		answer, _ := reply.Value.(map[string]any)
		rows, ok := answer["results"].([]any)
		if !ok {
			return 0, fmt.Errorf("QUERY of %s: %v", entity, reply.ApplicationProperties["statusDescription"])
		}
		if listed, _ = encoding.Integer(answer["listed"]); len(rows) < consolePage {
			break
		}
	}
	return listed, nil
}
