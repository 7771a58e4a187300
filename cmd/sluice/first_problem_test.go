package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// An incident happens to the work queue "jobs" while a producer sends ten jobs a second.
type incident struct {
	name   string
	before func(*plant) // before the producer starts
	during func(*plant) // a few seconds later; may be nil
	// denied is the group attribute that lacks "jobs" at the hub, or "".
	denied string
	// The kind and heading of the first problem, at one router and in the mesh. An empty one does not apply.
	single, mesh string
}

var incidents = []incident{
	{
		name: "no worker", before: healthyWorker, during: func(p *plant) { p.stopWorkers() },
		single: `no-receivers: No receiver for "jobs"`, mesh: `no-receivers: No receiver for "jobs"`,
	},
	{
		name: "no worker after a backlog", before: func(p *plant) { p.work(time.Hour, false) },
		during: func(p *plant) { time.Sleep(40 * time.Second); p.stopWorkers() },
		single: `no-receivers: No receiver for "jobs"`, mesh: `no-receivers: No receiver for "jobs"`,
	},
	{
		name: "failing workers", before: func(p *plant) { p.work(500*time.Millisecond, true); p.work(500*time.Millisecond, true) },
		single: `failing-messages: Messages to "jobs" keep failing`, mesh: `failing-messages: Messages to "jobs" keep failing`,
	},
	{
		name: "slow workers, and a failing one", before: func(p *plant) {
			for i := range 5 {
				p.work(2037*time.Millisecond, i == 0)
			}
		},
		single: `slow-subscriber: Workers of "jobs" do not keep up`, mesh: `slow-subscriber: Workers of "jobs" do not keep up`,
	},
	{
		name: "hung worker", before: func(p *plant) { p.work(time.Hour, false) },
		single: `stuck-receiver: Stuck receiver on "jobs"`, mesh: `stuck-receiver: Stuck receiver on "jobs"`,
	},
	{
		name: "slow workers at the hub", before: func(p *plant) { p.workerAt = "A"; p.work(3*time.Second, false); p.work(3*time.Second, false) },
		mesh: `slow-subscriber: Workers of "jobs" do not keep up`,
	},
	{
		// Every second sample of the router falls at the instant between two jobs, when no large message may be waiting. With
		// jobs of one second, all samples would, and the schedule alone would decide whether three in a row find no backlog.
		name: "slow workers", before: func(p *plant) { p.work(2*time.Second, false); p.work(2*time.Second, false) },
		single: `slow-subscriber: Workers of "jobs" do not keep up`, mesh: `slow-subscriber: Workers of "jobs" do not keep up`,
	},
	{
		name: "forbidden target", denied: "targets", before: healthyWorker,
		single: "persistent-refusal: Links keep being refused", mesh: `no-receivers: Edge router E may not send to "jobs"`,
	},
	{
		name: "forbidden source", denied: "sources",
		before: func(p *plant) {
			if p.edge != nil { // the worker is at the confined site
				p.producerAt, p.workerAt = "A", "E"
			}
			healthyWorker(p)
		},
		single: `no-receivers: Receiver of "jobs" is refused`, mesh: `no-receivers: Receiver of "jobs" is refused`,
	},
	{
		name: "forbidden source at another router", denied: "sources",
		before: func(p *plant) { p.producerAt, p.workerAt = "B", "E"; healthyWorker(p) },
		mesh:   "persistent-refusal: Links keep being refused",
	},
	{
		name: "workers' site offline", before: healthyWorker, during: func(p *plant) { p.trunk.Cut() },
		mesh: "lost-router: Router B is lost",
	},
	{
		name: "producer's site offline", before: healthyWorker, during: func(p *plant) { p.uplink.Cut() },
		mesh: "no-uplink: Edge router E has no uplink",
	},
}

func healthyWorker(p *plant) { p.work(0, false) }

// The first problem is the root cause, and "sluice stat" and "sluice send" name the same one.
func TestFirstProblem(t *testing.T) {
	slow.Matrix(t, 6)
	commandtest.StartSignalHandling()
	for _, i := range incidents {
		for topology, want := range map[string]string{"one router": i.single, "mesh": i.mesh} {
			for _, size := range []string{"100", "1Mi"} {
				if want == "" {
					continue
				}
				t.Run(fmt.Sprint(i.name, "/", topology, "/", size), func(t *testing.T) {
					slow.Cell(t)
					synctest.Test(t, func(t *testing.T) { i.run(t, topology == "mesh", size, want) })
				})
			}
		}
	}
}

func (i incident) run(t *testing.T, mesh bool, size, want string) {
	p := newPlant(t, mesh, i.denied)
	defer p.close()
	i.before(p)
	time.Sleep(time.Second)
	p.produce("jobs", "--size", size, "--rate", "10", "--count", "10000")
	time.Sleep(3 * time.Second)
	if i.during != nil {
		i.during(p)
	}
	time.Sleep(70 * time.Second)

	problems := p.problems(p.producerAt)
	if len(problems) == 0 || problems[0].String() != want {
		t.Errorf("stat lists %q, want %q first", problems, want)
	}
	blamesSpeed := func(q listedProblem) bool { return q.Kind == "slow-subscriber" || q.Kind == "full-address" }
	if len(problems) > 0 && slices.ContainsFunc(problems[1:], blamesSpeed) {
		t.Errorf("stat also blames the workers' speed: %q", problems)
	}
	_, heading, _ := strings.Cut(want, ": ")
	if i.denied == "targets" && !mesh {
		heading = `the router refused the link to "jobs"` // its own link is refused
	}
	if _, said := p.sluice(p.producerAt, "send", "jobs", "--size", size, "--timeout", "5"); !strings.Contains(said, heading) {
		t.Errorf("send says %q, want %q", said, heading)
	}
}

// A site's first send to a forbidden address names the refusal, unless the address is used within the site.
func TestForbiddenAddressAtASite(t *testing.T) {
	commandtest.StartSignalHandling()
	t.Run("at once", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPlant(t, true, "targets")
			defer p.close()
			healthyWorker(p)
			time.Sleep(time.Second)
			_, said := p.sluice("E", "send", "jobs", "x", "--timeout", "4")
			if strings.Count(said, `may not send to "jobs": 1 sender waits`) != 2 || strings.Contains(said, "no receiver") {
				t.Errorf("send says %q, want the refusal while it waits and at its end", said)
			}
		})
	})
	t.Run("dead letters", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPlant(t, true, "dead letters")
			defer p.close()
			p.produce("--to", "jobs", "x", "--ttl", "1s")
			time.Sleep(20 * time.Second)
			const want = `no-receivers: Edge router E may not send to "failed"`
			if got := p.problems("E"); !slices.ContainsFunc(got, func(q listedProblem) bool { return q.String() == want }) {
				t.Errorf("stat lists %q, want %q", got, want)
			}
		})
	})
	t.Run("within the site", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := newPlant(t, true, "targets")
			defer p.close()
			p.workerAt = "E"
			healthyWorker(p)
			p.produce("jobs", "--size", "100", "--rate", "1", "--count", "100")
			time.Sleep(30 * time.Second)
			p.stopWorkers()
			for range 5 { // the worker restarts
				time.Sleep(time.Second)
				if list := p.edge.Inside().Problems(); len(list) > 0 {
					t.Fatalf("the site reports %q", list[0].Text)
				}
			}
			time.Sleep(20 * time.Second)
			if got := p.problems("E"); len(got) == 0 || got[0].Heading != `No receiver for "jobs"` {
				t.Errorf("stat lists %q, want the absent worker first", got)
			}
		})
	})
}

// The sender of a job that has become a dead letter waits for a reader, and not for the worker.
func TestDeadLetterWithoutReader(t *testing.T) {
	commandtest.StartSignalHandling()
	const reason = `Jobs of "jobs" have become dead letters, and wait for a reader of "failed" to accept them`
	for _, mesh := range []bool{false, true} {
		t.Run(fmt.Sprint("mesh ", mesh), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlant(t, mesh, "")
				defer p.close()
				p.work(100*time.Millisecond, true)
				time.Sleep(time.Second)
				wantSaid := func(want string, args ...string) {
					t.Helper()
					_, said := p.sluice(p.producerAt, append([]string{"send"}, args...)...)
					if !strings.Contains(said, want) || strings.Contains(said, "have not settled") {
						t.Errorf("send %q says %q, want %q", args, said, want)
					}
				}
				wantSaid(reason, "jobs", "x", "--ttl", "1s", "--timeout", "5")
				wantSaid(reason+`. Dead letters: router `+p.producerAt+` has moved 2 jobs`, "--to", "jobs", "x", "--ttl", "1s", "--timeout", "25")

				p.produce("jobs", "x", "--ttl", "1s")
				time.Sleep(15 * time.Second)
				wantLink := func(want string) {
					t.Helper()
					out, _ := p.sluice(p.producerAt, "stat", "links", "--stuck", "-o", "json")
					var got []string
					for line := range strings.Lines(out) {
						var l struct{ LinkDir, OwningAddr, WaitReason, WaitsFor, WaitsForAddress string }
						if err := json.Unmarshal([]byte(line), &l); err == nil && l.LinkDir == "in" && l.OwningAddr == "M0jobs" {
							got = append(got, l.WaitReason+" "+l.WaitsFor+" "+l.WaitsForAddress)
						}
					}
					if got = slices.Compact(got); !slices.Equal(got, []string{want}) {
						t.Errorf("the senders wait for %q, want %q", got, want)
					}
				}
				wantLink("dead-letter receiver M0failed")

				// Dead letters fill their address, and then the queue, so that a new sender cannot send at all.
				for range 4 {
					p.produce("jobs", "--size", "1Mi", "--count", "100", "--ttl", "1s")
					time.Sleep(5 * time.Second)
				}
				wantSaid(reason, "jobs", "x", "--timeout", "15")
				wantLink("dead-letter receiver M0failed")
			})
		})
	}
}

// A waiting sender asks only for what it may, or its questions would become a problem of their own. Nor do they count as
// its progress.
func TestSendCausesNoRefusals(t *testing.T) {
	commandtest.StartSignalHandling()
	for _, row := range []struct {
		denied          string
		mesh, diagnosed bool
	}{
		{"", true, true}, {"management", false, false}, {"management", true, true},
		{"a second connection", false, false}, {"a second session", false, true}, {"receivers", false, false},
	} {
		t.Run(fmt.Sprint(row.denied, "/", row.mesh), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlant(t, row.mesh, row.denied)
				defer p.close()
				defer time.AfterFunc(140*time.Second, p.stop).Stop()
				_, said := p.sluice(p.producerAt, "send", "jobs", "x", "--timeout", "120")
				if !strings.Contains(said, "no progress for 2m0s") || strings.Contains(said, `No receiver for "jobs"`) != row.diagnosed {
					t.Errorf("send says %q", said)
				}
				if rows := p.mesh.Router("A").Inside().Refusals(); len(rows) > 0 {
					t.Errorf("the hub has refused %+v", rows)
				}
			})
		})
	}
}

// Senders that connect later can use up a limit that had room for a diagnosis. A sender then asks only once, and the advice
// concerns the limit.
func TestSendStopsAskingAtAConnectionLimit(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		p := newPlant(t, false, "a third connection")
		defer p.close()
		for range 2 {
			p.clients.Go(func() { p.sluice("A", "send", "jobs", "x") })
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		router := p.mesh.Router("A").Inside()
		if rows := router.Refusals(); len(rows) != 1 || rows[0].Count != 1 {
			t.Errorf("the router has refused %+v, want one login", rows)
		}
		if problems := fmt.Sprint(router.Problems()); !strings.Contains(problems, "raise the limit") || strings.Contains(problems, "block its host") {
			t.Errorf("the problems are %s", problems)
		}
	})
}

// A durable job is not accepted on arrival. If there is no worker, its sender must not blame one.
func TestSendOfDurableJobWithoutWorker(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		p := newPlant(t, false, "", func(queue *config.Address) { queue.AcceptWhen = "queued" })
		defer p.close()
		_, said := p.sluice("A", "send", "jobs", "x", "--durable", "--timeout", "30")
		for text, want := range map[string]bool{
			`Durable jobs wait until a worker of "jobs" has finished them`: true, `No receiver for "jobs"`: true, "have not settled": false,
		} {
			if strings.Contains(said, text) != want {
				t.Errorf("send says %q; want %q: %v", said, text, want)
			}
		}
	})
}

// Every router that holds jobs is listed, the largest backlog first, and the table has one entry for them.
func TestEveryBacklogIsListed(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		p := newPlant(t, true, "")
		defer p.close()
		p.mesh.AddEdge(p.options, "F").Join(p.mesh.Router("B"))
		p.mesh.Soon()
		for i, router := range []string{"E", "A", "F", "B"} {
			p.producerAt = router
			p.produce("--to", "jobs", "--size", "10", "--count", fmt.Sprint(10*(i+1)))
			time.Sleep(2 * time.Second)
		}
		time.Sleep(30 * time.Second)
		var got []string
		for _, q := range p.problems("A") {
			got = append(got, fmt.Sprint(q.Router, q.Waiting))
		}
		if want := []string{"B40", "F30", "A20", "E10"}; !slices.Equal(got, want) {
			t.Errorf("the backlogs are %q, want %q", got, want)
		}
		if text, _ := p.sluice("A", "stat", "problems", "--all"); strings.Count(text, "WARNING") != 1 || !strings.Contains(text, "30 messages wait at router F") {
			t.Errorf("want one entry, which includes the second backlog:\n%s", text)
		}
	})
}

// A plant is the router A alone, or the edge router E at the hub A with a second interior router B, in fake time.
type plant struct {
	t                    *testing.T
	ctx, working         context.Context
	stop, stopWorkers    context.CancelFunc
	clients              sync.WaitGroup
	options              bubble.Options
	mesh                 *bubble.Mesh
	edge                 *bubble.Router
	trunk, uplink        *bubble.Cable
	producerAt, workerAt string
}

func newPlant(t *testing.T, mesh bool, denied string, changes ...func(queue *config.Address)) *plant {
	queue := config.DefaultAddress()
	queue.Prefix, queue.WorkQueue, queue.Retry, queue.DeadLetterAddress = "jobs", true, 5*time.Minute, "failed"
	for _, change := range changes {
		change(&queue)
	}
	p := &plant{t: t, producerAt: "A", workerAt: "A", options: bubble.Options{
		Addresses: []config.Address{queue, {Prefix: "failed", WorkQueue: true}}, PipeBytes: 256 << 10, Limits: config.Limits{MaxFrameSize: 64 << 10},
		Configure: func(c *config.Config) { c.Router.StuckDelivery = 30 * time.Second },
	}}
	hub := p.options
	hub.Vhosts = policyWithout(denied)
	p.mesh = bubble.NewMesh(t, hub, "A")
	if mesh {
		p.mesh.Add(hub, "B")
		p.edge, p.producerAt, p.workerAt = p.mesh.AddEdge(p.options, "E"), "E", "B"
		p.trunk, p.uplink = p.mesh.Join("A", "B", 1), p.edge.Join(p.mesh.Router("A"))
		p.mesh.Settle()
	}
	p.ctx, p.stop = context.WithCancel(client.WithDialer(t.Context(), func(hostPort string) (net.Conn, error) {
		id, _, _ := strings.Cut(hostPort, ":")
		return p.mesh.Router(strings.ToUpper(id)).Socket()
	}))
	p.working, p.stopWorkers = context.WithCancel(p.ctx)
	return p
}

// policyWithout returns a policy that allows everything except one thing. "sources" and "targets" mean the address "jobs".
func policyWithout(denied string) []config.Vhost {
	g := config.Group{
		Name: "all", Users: []string{"*"}, RemoteHosts: []string{"*"}, PerUser: -1, PerHost: -1, Sources: []string{"*"}, Targets: []string{"*"},
		MaxSenders: math.MaxInt32, MaxReceivers: math.MaxInt32, AllowDynamicSource: true, AllowAnonymousSender: true,
	}
	switch denied {
	case "":
		return nil
	case "sources":
		g.Sources = []string{"_*"}
	case "targets":
		g.Targets = []string{"_*", "$management"}
	case "dead letters":
		g.Targets = []string{"_*", "$management", "jobs"}
	case "a second connection":
		g.PerUser = 1
	case "a third connection":
		g.PerUser = 2
	case "a second session":
		g.MaxSessions = 1
	case "receivers":
		g.MaxReceivers = 0
	case "management":
		g.Targets = []string{"_topo/*", "jobs"}
	case "other routers":
		g.Targets = []string{"jobs"}
	}
	return []config.Vhost{{Hostname: "$default", MaxConnections: 100, PerUser: 100, PerHost: 100, Groups: []config.Group{g}}}
}

func (p *plant) close() {
	p.stop()
	p.clients.Wait()
}

// sluice runs a command against a router, and returns its output, and its error output with its error.
func (p *plant) sluice(router string, args ...string) (stdout, stderr string) {
	var out, errs syncBuffer
	app := newApp(&out, &errs)
	err := app.RunContext(p.ctx, flagsFirst(app, slices.Concat([]string{"sluice"}, args, []string{"--url", "amqp://" + router})))
	return out.String(), fmt.Sprint(errs.String(), err)
}

// produce runs "sluice send" in the background, and starts it again if it ends.
func (p *plant) produce(args ...string) {
	router := p.producerAt
	p.repeat(p.ctx, func() { p.sluice(router, append([]string{"send", "--quiet"}, args...)...) })
}

func (p *plant) repeat(ctx context.Context, f func()) {
	p.clients.Go(func() {
		for f(); sleep(ctx, 5*time.Second); {
			f()
		}
	})
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// work starts a worker that takes jobTime for each job, and then accepts or fails it.
func (p *plant) work(jobTime time.Duration, fails bool) {
	ctx, url := p.working, "amqp://"+p.workerAt
	p.repeat(ctx, func() {
		conn, err := client.Dial(ctx, client.Options{URL: url})
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		session, err := conn.NewSession(ctx, nil)
		if err != nil {
			return
		}
		link, err := session.NewReceiver(ctx, "jobs", &goamqp.ReceiverOptions{Credit: 2})
		for err == nil {
			var job *goamqp.Message
			job, err = link.Receive(ctx, nil)
			switch {
			case err != nil || !sleep(ctx, jobTime):
				return
			case fails:
				err = link.ModifyMessage(ctx, job, &goamqp.ModifyMessageOptions{DeliveryFailed: true})
			default:
				err = link.AcceptMessage(ctx, job)
			}
		}
	})
}

type listedProblem struct {
	Router, Kind, Heading string
	Waiting               int
}

func (q listedProblem) String() string { return q.Kind + ": " + q.Heading }

func (p *plant) problems(router string) []listedProblem {
	out, _ := p.sluice(router, "stat", "problems", "--all", "-o", "json")
	return decodeProblems(p.t, out)
}

func decodeProblems(t *testing.T, lines string) (list []listedProblem) {
	for line := range strings.Lines(lines) {
		var q listedProblem
		if err := json.Unmarshal([]byte(line), &q); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		list = append(list, q)
	}
	return list
}
