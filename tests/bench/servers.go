package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sluice/tests/harness"
)

// startTimeout allows for RabbitMQ on a busy machine.
const startTimeout = time.Minute

// maxDispatchAddresses keeps Qpid Dispatch out of the fleet workloads, whose addresses it does not all reach within stepTimeout.
const maxDispatchAddresses = 10_000

const (
	qpidDispatch = "Qpid Dispatch"
	baselineName = "baseline"
)

type serverKind int

const (
	sluiceServer   serverKind = iota
	dispatchServer            // Qpid Dispatch and skupper-router
	rabbitMQServer
	natsServer
	externalServer // any AMQP server that is already running
	floorServer    // the least that forwards frames (floor.go)
)

type topology int

const (
	single topology = iota
	singleTLS
	twoNodes   // senders on one node, receivers on the other
	edgeNode   // senders on an edge router, receivers on its interior router
	edgeToEdge // senders on an edge router, receivers on another edge router of the same interior router
	linkRoute  // senders on a router with a link route to a second node, which stands in for a broker
	meshNode   // one of many, connected to its peers
	hubNode    // an interior router without heartbeats to its edge routers
)

func (t topology) hasSeveralNodes() bool { return t == twoNodes || t == linkRoute || t.hasEdge() }
func (t topology) hasEdge() bool         { return t == edgeNode || t == edgeToEdge }

// A server is a column of the report.
type server struct {
	name       string
	kind       serverKind
	program    string
	args       []string
	presettled bool

	// For externalServer only.
	addr, prefix, multicast string
	pid                     int
}

// servers returns sluice and the servers named by flags.
func (o *options) servers() ([]server, error) {
	run := []string{"run"}
	servers := slices.DeleteFunc([]server{
		{name: "sluice", program: o.binary, args: slices.Concat(run, strings.Fields(o.args))},
		{name: baselineName, program: o.baseline, args: run},
		{name: qpidDispatch, kind: dispatchServer, program: o.qdrouterd},
		{name: "skupper-router", kind: dispatchServer, program: o.skrouterd},
		{name: "RabbitMQ", kind: rabbitMQServer, program: o.rabbitMQ},
	}, func(s server) bool { return s.program == "" })
	if o.nats != "" {
		servers = append(servers,
			server{name: "sluice, pre-settled", program: o.binary, args: run, presettled: true},
			server{name: "NATS", kind: natsServer, program: o.nats, presettled: true})
	}
	for i, s := range servers {
		path, err := exec.LookPath(s.program)
		if err != nil {
			return nil, err
		}
		if servers[i].program, err = filepath.Abs(path); err != nil {
			return nil, err
		}
	}
	if o.other != "" {
		servers = append(servers, server{
			name: "other", kind: externalServer, addr: o.other, pid: o.otherPID, prefix: o.prefix, multicast: o.multicast,
		})
	}
	return append(servers, server{name: "bare forwarder", kind: floorServer}), nil
}

func (s *server) supports(w workload) bool {
	if s.kind == floorServer {
		return w.limit
	}
	if w.stored { // a release may not have the setting
		return s.kind == natsServer || s.kind == rabbitMQServer || (s.kind == sluiceServer && !s.presettled && s.name != baselineName)
	}
	if w.library { // its go-amqp clients always use acknowledgements, and never SASL
		return s.kind == natsServer || s.kind == dispatchServer || (s.kind == sluiceServer && !s.presettled)
	}
	if w.subscriptions != (subscriptions{}) && s.kind != sluiceServer {
		return s.kind == natsServer && !w.selector && !w.durable
	}
	if w.prefixes > 0 {
		return s.kind == sluiceServer
	}
	if w.procs > 0 {
		return s.kind == sluiceServer || s.kind == natsServer
	}
	if w.workQueue && s.kind != externalServer {
		return s.kind == sluiceServer && s.name != baselineName // a release may not have the setting
	}
	if w.topology == linkRoute {
		return s.kind == sluiceServer || s.name == qpidDispatch // skupper-router has no link routes
	}
	// On a broker, every address would be a queue.
	switch s.kind {
	case rabbitMQServer:
		return !w.topology.hasSeveralNodes() && w.addresses == 1
	case natsServer:
		// Its nodes would learn each other's addresses and bypass the simulated link.
		return !w.topology.hasSeveralNodes() || w.rtt == 0
	case dispatchServer:
		return w.pattern != oneWay || w.addresses <= maxDispatchAddresses
	case externalServer:
		return w.topology == single && w.addresses == 1
	case sluiceServer:
		return w.pattern != idle || !s.presettled
	}
	return true
}

// A deployment is a running server: one to three nodes, on loopback.
type deployment struct {
	server
	dir             string
	topics          bool   // its configuration has a topic section, which only sluice knows
	workQueue       bool   // its configuration has a work queue section, which only sluice knows
	groups          bool   // that section has messageGroups
	stored          bool   // its address is a stored queue, a quorum queue or a stream that is flushed for each write
	largeFrames     bool   // its listeners for clients accept frames of 64 KiB
	declared        int    // the number of subscriptions that its configuration declares
	gomaxprocs      int    // 0 to inherit it
	ingress, egress string // where senders and receivers connect
	policy          policy
	tls             *tls.Config
	procs           []*proc
	proxy           *harness.Proxy // simulates the wide-area link, if any
	pids            []int          // the processes that are measured
}

// address returns the names under which senders and receivers use address i.
func (d *deployment) address(i int, multicast bool) (target, source string) {
	name := fmt.Sprintf("%sbench%s.%d", d.policy.addressPrefix(), filepath.Base(d.dir), i)
	switch {
	case d.kind == rabbitMQServer && multicast:
		return "/exchanges/amq.topic/" + name, "/topic/" + name
	case d.kind == rabbitMQServer && d.stored:
		return "/queues/" + storedQueue, "/queues/" + storedQueue
	case d.stored:
		return storedQueue, storedQueue
	case d.kind == rabbitMQServer:
		return "/queues/" + name, "/queue/" + name // the v1 form declares the queue
	case d.kind == externalServer && multicast:
		return d.multicast, d.multicast
	case multicast:
		name = "multicast." + name
	}
	return d.prefix + name, d.prefix + name
}

// start returns when clients can connect. Call stop even if it fails.
func (d *deployment) start(ctx context.Context, parent string, top topology, link wan) (err error) {
	if err := d.startNodes(ctx, parent, top, link); err != nil || top.hasSeveralNodes() {
		return err
	}
	d.ingress, err = d.across(link, d.ingress)
	return err
}

func (d *deployment) startNodes(ctx context.Context, parent string, top topology, link wan) (err error) {
	if d.dir, err = os.MkdirTemp(parent, ""); err != nil {
		return err
	}
	if d.kind == externalServer {
		d.ingress, d.egress = d.addr, d.addr
		if d.pid != 0 {
			forgetPeak(d.pid)
			d.pids = []int{d.pid}
		}
		return nil
	}
	if d.kind == floorServer {
		return d.startFloor(ctx)
	}
	ports, err := freePorts(5)
	if err != nil {
		return err
	}
	n := node{topology: top, topics: d.topics, workQueue: d.workQueue, groups: d.groups, stored: d.stored, largeFrames: d.largeFrames, policy: d.policy, declared: d.declared, dir: d.dir, port: ports[0], meshPort: ports[1]}
	if top == singleTLS {
		if d.tls, err = writeCertificate(n.certFile(), n.keyFile()); err != nil {
			return err
		}
	}
	d.ingress, d.egress = n.addr(), n.addr()
	if d.kind == rabbitMQServer {
		return d.startRabbitMQ(ctx, n, ports[2])
	}
	if err := d.startNode(ctx, n, d.args); err != nil || !top.hasSeveralNodes() {
		return err
	}
	join, err := d.across(link, loopback(n.meshPort))
	if err != nil {
		return err
	}
	n.port, n.meshPort, n.joinPort = ports[2], ports[3], int(netip.MustParseAddrPort(join).Port())
	d.ingress = n.addr()
	// Only the first node gets -args, which may name a port.
	args := d.args[:min(len(d.args), 1)]
	if err := d.startNode(ctx, n, args); err != nil {
		return err
	}
	switch top {
	case edgeToEdge:
		n.port = ports[4]
		d.egress = n.addr()
		return d.startNode(ctx, n, args)
	case linkRoute:
		d.pids = d.pids[1:] // do not measure the node that stands in for the broker
		return d.awaitLinkRoute(ctx)
	}
	return nil
}

func (d *deployment) startFloor(ctx context.Context) error {
	p, err := startRole(ctx, "floor")
	if err != nil {
		return err
	}
	d.ingress, d.egress = p.addr, p.addr
	d.procs = append(d.procs, p)
	d.pids = append(d.pids, p.pid())
	return nil
}

// awaitLinkRoute attaches senders until one is not refused.
func (d *deployment) awaitLinkRoute(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	session, err := openSession(ctx, "amqp://"+d.ingress, nil)
	if err != nil {
		return err
	}
	target, _ := d.address(0, false)
	for {
		if _, err = session.NewSender(ctx, target, nil); err == nil || ctx.Err() != nil {
			return err
		}
		sleep(ctx, attachLag)
	}
}

func (d *deployment) startNode(ctx context.Context, n node, args []string) error {
	config := n.routerConfig()
	if d.kind == natsServer {
		config = n.natsConfig()
	}
	file := filepath.Join(d.dir, fmt.Sprintf("%d.conf", n.port))
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, d.program, slices.Concat(args, []string{"-c", file})...)
	if d.gomaxprocs > 0 {
		cmd.Env = append(cmd.Environ(), fmt.Sprint("GOMAXPROCS=", d.gomaxprocs))
	}
	if d.kind == dispatchServer && n.topology == singleTLS { // or else it loads all the system's certificates for each connection
		cmd.Env = append(cmd.Environ(), "SSL_CERT_FILE="+n.certFile())
	}
	if err := d.launch(cmd, accepting(n.addr())); err != nil {
		return err
	}
	d.pids = append(d.pids, cmd.Process.Pid)
	return nil
}

// startRabbitMQ starts a broker that shares nothing with an installed one.
func (d *deployment) startRabbitMQ(ctx context.Context, n node, epmdPort int) error {
	files := map[string]string{"rabbitmq.conf": n.rabbitMQConfig(), "plugins": "[].", "advanced.config": "[].", definitionsFile: quorumQueue}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(d.dir, name), []byte(text+"\n"), 0o600); err != nil {
			return err
		}
	}
	bin := filepath.Dir(d.program)
	env := append(os.Environ(),
		"PATH="+bin+":"+os.Getenv("PATH"), "HOME="+d.dir, "ERL_CRASH_DUMP_SECONDS=0",
		"ERL_EPMD_ADDRESS=127.0.0.1", fmt.Sprint("ERL_EPMD_PORT=", epmdPort), fmt.Sprint("RABBITMQ_DIST_PORT=", n.meshPort),
		"RABBITMQ_NODENAME=bench@localhost", "RABBITMQ_CONF_ENV_FILE="+os.DevNull,
		"RABBITMQ_CONFIG_FILE="+d.dir+"/rabbitmq.conf", "RABBITMQ_ADVANCED_CONFIG_FILE="+d.dir+"/advanced.config",
		"RABBITMQ_ENABLED_PLUGINS_FILE="+d.dir+"/plugins", "RABBITMQ_MNESIA_BASE="+d.dir+"/db", "RABBITMQ_LOG_BASE="+d.dir,
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
		"RUNNING_UNDER_SYSTEMD=true") // makes the script exec the VM, which keeps the process ID
	// Left to itself, Erlang would start epmd as a daemon that outlives the run.
	epmd, broker := exec.CommandContext(ctx, "env", "epmd"), exec.CommandContext(ctx, d.program)
	epmd.Env, broker.Env = env, env
	if err := d.launch(epmd, accepting(loopback(epmdPort))); err != nil {
		return err
	}
	listening := accepting(n.addr())
	if err := d.launch(broker, func(p *proc) bool { return strings.Contains(p.tail(), "completed with") && listening(p) }); err != nil {
		return err
	}
	d.pids = append(d.pids, broker.Process.Pid)
	return nil
}

func (d *deployment) launch(cmd *exec.Cmd, ready func(*proc) bool) error {
	p, _, err := launch(cmd)
	if err != nil {
		return err
	}
	d.procs = append(d.procs, p)
	for timeout := time.After(startTimeout); !ready(p); {
		select {
		case <-p.done:
			return fmt.Errorf("%s exited: %s", cmd, p.tail())
		case <-timeout:
			return fmt.Errorf("%s is not ready: %s", cmd, p.tail())
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}

func accepting(addr string) func(*proc) bool {
	return func(*proc) bool {
		conn, err := net.DialTimeout("tcp", addr, time.Second)
		return err == nil && conn.Close() == nil
	}
}

// stop kills the processes; they hold no state worth a graceful shutdown.
func (d *deployment) stop() {
	if d.proxy != nil {
		d.proxy.Close()
	}
	for _, p := range slices.Backward(d.procs) {
		_ = p.cmd.Process.Kill() // it may have exited already
		<-p.done
	}
}

// usage sums CPU time and peak RSS over all nodes. It reads the processes' CPU
// clocks because the ticks of cpuOf are too coarse for short or idle rounds.
func (d *deployment) usage() (cpu time.Duration, peakRSS int64) {
	for _, pid := range d.pids {
		cpu += cpuClock(pid)
		_, rss := memoryOf(pid)
		peakRSS += rss
	}
	return cpu, peakRSS
}

func freePorts(n int) (ports []int, err error) {
	for range n {
		l, err := net.Listen("tcp", loopback(0))
		if err != nil {
			return nil, err
		}
		defer func() { _ = l.Close() }() // held until all are chosen, so that they differ
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
