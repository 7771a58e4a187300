package java

import (
	"context"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// A path is a way from the application to the broker, or to its peer.
type path struct {
	name      string
	routers   []string // from the client's to the broker's
	connector string   // an attribute of the connector to the broker
	listener  string   // an attribute of the listeners for clients
	noBroker  bool
}

var (
	direct    = path{name: "direct"}
	oneRouter = path{name: "router", routers: []string{"B"}}
	perClient = path{name: "perClient", routers: []string{"B"}, connector: "connectionPerClient: yes"}
	mesh      = path{name: "mesh", routers: []string{"E", "A", "B"}}

	routedPaths = []path{
		oneRouter, perClient, mesh,
		{name: "noBroker", routers: oneRouter.routers, noBroker: true},
		{name: "noBrokerMesh", routers: mesh.routers, noBroker: true},
	}
)

// A deployment is a path whose routers and broker are running.
type deployment struct {
	path
	near, far  string // addresses for clients at the first and the last router
	brokerPort string
	mesh       *harness.Mesh
	network    *harness.Proxy // stands in for the routers of a direct path that needs to restart them
}

// deploy starts a path with its own broker, for the given scenarios.
func (p path) deploy(t testing.TB, r *runner, scenarios ...scenario) *deployment {
	t.Helper()
	if p.noBroker {
		return p.connect(t, "", "")
	}
	var all scenario
	for _, s := range scenarios {
		all.addresses = append(all.addresses, s.addresses...)
		all.disruptive = all.disruptive || s.disruptive
	}
	port := r.startBroker(t)
	config := linkRoutes(t, port, p.connector) + waypoints(t, all.under(waypointPrefix))
	if len(p.routers) > 0 && len(all.under(elsewherePrefix)) > 0 {
		config += secondBroker(t, r.startBroker(t), p.connector)
	}
	d := p.connect(t, port, config)
	if d.mesh == nil && all.disruptive {
		d.network = harness.StartProxy(t, d.near)
		d.near = d.network.Addr()
	}
	return d
}

// connect starts the routers in front of a running broker. The last one gets the configuration.
func (p path) connect(t testing.TB, brokerPort, config string) *deployment {
	t.Helper()
	d := &deployment{path: p, brokerPort: brokerPort, near: "127.0.0.1:" + brokerPort, far: "127.0.0.1:" + brokerPort}
	if len(p.routers) == 0 {
		return d
	}
	plan := harness.Plan{Nodes: []harness.Node{{Name: "B", Entities: config}}, Listener: p.listener}
	if len(p.routers) > 1 {
		elsewhere := onOtherRouters(config)
		plan.Nodes = append(plan.Nodes, harness.Node{Name: "A", Entities: elsewhere}, harness.Node{Name: "E", Edge: true, Entities: elsewhere})
		plan.Trunks = []harness.Trunk{{From: "A", To: "B"}, {From: "E", To: "A"}}
	}
	d.mesh = harness.StartMesh(t, plan)
	if *showLog {
		t.Cleanup(func() { d.printLogs(t) })
	}
	if missing := d.mesh.WaitTrunks(); missing != "" {
		t.Fatal(missing)
	}
	d.near, d.far = d.mesh.Addr(p.routers[0]), d.mesh.Addr("B")
	if autoLinks := float64(strings.Count(config, "autoLink {")); autoLinks > 0 {
		d.mesh.Router("B").WaitMetric(`sluice_auto_links{status="active"}`, "all", func(n float64) bool { return n == autoLinks })
	}
	for _, prefix := range []string{routedPrefix, elsewherePrefix} {
		if strings.Contains(config, "prefix: "+prefix) {
			waitForRoutes(t, d.near, prefix+".probe")
		}
	}
	return d
}

func (d *deployment) printLogs(t testing.TB) {
	for _, name := range d.routers {
		t.Logf("%s, router %s:\n%s", d.name, name, d.mesh.Router(name).Log())
	}
}

// restartRouter kills the router so many hops from the client, or else the last one, and starts it again.
func (d *deployment) restartRouter(hops int) {
	if d.mesh == nil {
		d.network.Reset()
		return
	}
	name := d.routers[min(hops, len(d.routers)-1)]
	d.mesh.Router(name).Kill()
	d.mesh.Start(name)
}

// waitForRoutes waits until links in both directions reach the broker.
func waitForRoutes(t testing.TB, listener, address string) {
	t.Helper()
	var err error
	if !harness.Eventually(harness.Patience, func() bool { err = probeRoutes(listener, address); return err == nil }) {
		t.Fatalf("no route to the broker: %v", err)
	}
}

func probeRoutes(listener, address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	conn, err := goamqp.Dial(ctx, "amqp://"+listener, &goamqp.ConnOptions{SASLType: goamqp.SASLTypeAnonymous()})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return err
	}
	if _, err := session.NewSender(ctx, address, nil); err != nil {
		return err
	}
	_, err = session.NewReceiver(ctx, address, nil)
	return err
}
