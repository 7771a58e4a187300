package main

import (
	"fmt"
	"os/exec"
	"strings"
)

// declaredSubscriptions measures the cost of an unrelated change through management, beside few and many declared subscriptions.
func (g *growth) declaredSubscriptions() error {
	for _, n := range []int{g.size(60, 1), g.size(6000, 2)} {
		cost, err := g.createCost(n)
		if err != nil {
			return err
		}
		g.add(number(cost), "manage create beside %s declared subscriptions: CPU ms", n)
	}
	return nil
}

// createCost returns the router's mean CPU time for creating an address entity, in milliseconds.
func (g *growth) createCost(declared int) (float64, error) {
	d := &deployment{server: g.server, topics: true, declared: declared}
	defer d.stop()
	if err := d.start(g.ctx, g.dir, single, wan{}); err != nil {
		return 0, err
	}
	entities := make([]string, g.size(100, 2))
	for i := range entities {
		entities[i] = fmt.Sprintf(`{"prefix": "new%d"}`, i)
	}
	create := exec.CommandContext(g.ctx, d.program, "manage", "create", "--stdin", "--type", "address", "--url", "amqp://"+d.ingress)
	create.Stdin = strings.NewReader("[" + strings.Join(entities, ",") + "]")
	before, _ := d.usage()
	if out, err := create.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("manage create: %w: %.200s", err, out)
	}
	after, _ := d.usage()
	return (after - before).Seconds() * 1000 / float64(len(entities)), nil
}
