package java

import (
	"strconv"
	"testing"

	"sluice/tests/harness"
)

// A Spring Boot application moves messages between two queues in transactions,
// while it, each router and the broker are killed in turn.
//
//ci:clients
func TestExactlyOnce(t *testing.T) {
	t.Parallel()
	meshPerClient := mesh
	meshPerClient.connector = perClient.connector
	const routed, waypoint = routedPrefix + ".queue", waypointPrefix + ".queue"
	for _, c := range []struct {
		name     string
		path     path
		from, to string
		onlyFull bool
	}{
		{"link route to waypoint", mesh, routed, waypoint, false},
		{"waypoint to link route", mesh, waypoint, routed, true},
		{"connectionPerClient", meshPerClient, routed, routed + "2", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.onlyFull && !full {
				t.Skip(`runs with "make test-full"`)
			}
			broker := startBrokerProcess(t, cheap...)
			d := c.path.connect(t, broker.port, linkRoutes(t, broker.port, c.path.connector)+waypoints(t, []string{waypoint}))
			moveUnderCrashes(t, broker, d, c.from, c.to)
		})
	}
}

func moveUnderCrashes(t *testing.T, broker *brokerProcess, d *deployment, from, to string) {
	startApplication := func() *jvm {
		return startJVM(t, cheap, "sluice.spring.Application", "--spring.main.banner-mode=off",
			"--amqp.url=failover:(amqp://"+d.near+")?failover.maxReconnectDelay=500", "--from="+from, "--to="+to)
	}
	application := startApplication()
	defer func() { application.kill() }()
	victims := []struct {
		name    string
		restart func()
	}{
		{"application", func() { application.kill(); application = startApplication() }},
		{"edge router", func() { d.restartRouter(0) }},
		{"interior router", func() { d.restartRouter(1) }},
		{"router at the broker", func() { d.restartRouter(2) }},
		{"broker", func() { broker.kill(); broker.start() }},
	}
	rounds, batch := len(victims), 200
	if full {
		rounds, batch = 2*len(victims), 1000
	}
	// Each batch meets one crash. Many more would exceed the broker's delivery attempts, also without routers.
	for round := range rounds {
		victim, before := victims[round%len(victims)], round*batch
		broker.fill(from, before, batch)
		waitFor := func(when string, done func() bool) {
			if !harness.Eventually(2*harness.Patience, done) {
				t.Fatalf("no progress %s killing the %s: of %d messages, %d are in the source, %d in the target and %d dead",
					when, victim.name, before+batch, broker.depth(from), broker.depth(to), broker.depth("DLQ."+from))
			}
		}
		waitFor("before", func() bool { return broker.depth(to) > before+batch/20 })
		t.Logf("killing the %s with %d messages to go", victim.name, broker.depth(from))
		victim.restart()
		waitFor("after", func() bool { return broker.depth(from) == 0 && broker.depth(to) >= before+batch })
	}
	application.kill()
	copies := broker.take(to)
	for id := range rounds * batch {
		if n := copies[strconv.Itoa(id)]; n != 1 {
			t.Errorf("the target has message %d %d times", id, n)
		}
	}
	if dead := broker.depth("DLQ." + from); dead != 0 {
		t.Errorf("%d messages were dead-lettered", dead)
	}
}
