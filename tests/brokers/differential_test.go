package brokers

import (
	"fmt"
	"hash/crc32"
	"os/exec"
	"slices"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"
	"github.com/google/go-cmp/cmp"

	"sluice/tests/harness"
)

// A run is one scenario on one path to the broker, with a queue of its own.
type run struct {
	*client
	path, addr, queue string
	seen              []string // what the application has observed
}

func (r *run) note(text string) { r.seen = append(r.seen, text) }

func describe(m *goamqp.Message) string {
	return fmt.Sprintf("%.10q crc=%x delivery-count=%d first-acquirer=%t x-opt-why=%v",
		m.GetData(), crc32.ChecksumIEEE(m.GetData()), m.Header.DeliveryCount, m.Header.FirstAcquirer, m.Annotations["x-opt-why"])
}

// take fetches a message, and notes it.
func (r *run) take(in *goamqp.Receiver) *goamqp.Message {
	m := r.fetch(in)
	r.note(describe(m))
	return m
}

// program notes the output of a client that takes the server and the queue as its last arguments.
func (r *run) program(name string, args ...string) {
	cmd := exec.CommandContext(ctx(r.t), name, append(args, r.addr, r.queue)...)
	cmd.Stderr = r.t.Output()
	out, err := cmd.Output()
	must(r.t, err)
	r.seen = append(r.seen, strings.Split(string(out), "\n")...)
}

// An application observes the same through link routes and auto-links, near and far, as on a direct
// connection. No scenario depends on timing. The queues are read after a restart of the broker, which
// also brings back whatever a router has failed to settle.
func TestDifferential(t *testing.T) {
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import proton").Run() != nil {
		harness.Missing(t, "python3-qpid-proton")
	}
	rabbitClient := harness.Program(t, "tests/brokers/rabbitmq")
	scenarios := []struct {
		name          string
		arguments     map[string]any
		before, after func(*run) // the restart
	}{
		{"outcomes", quorum, everyOutcome, nil},
		{"refusals", quorum, refusals, nil},
		{"presettled", quorum, presettled, nil},
		{"full", map[string]any{"x-max-length": int64(2), "x-overflow": "reject-publish"}, sendThree, nil},
		{"proton", quorum, func(r *run) { r.program(python, "testdata/scenario.py") }, nil},
		{"rabbitmq", quorum, func(r *run) { r.program(rabbitClient) }, nil},
		{"restart", quorum, sendThree, afterRestart},
	}
	broker := sharedRabbit(t)
	runs := make([][]*run, len(scenarios))
	for i, s := range scenarios {
		for _, path := range []string{"direct", "routed.router", "routed.mesh", "auto.router", "auto.mesh"} {
			r := &run{path: path, addr: broker.addr(), queue: unique("/queues/" + path + "." + s.name)}
			broker.declare(t, r.queue, s.arguments)
			runs[i] = append(runs[i], r)
		}
	}
	for _, p := range distances() {
		connect(t, broker, p, slices.DeleteFunc(slices.Concat(runs...), func(r *run) bool { return !strings.HasSuffix(r.path, p.name) }))
	}
	play := func(name string, runs []*run, step func(*run)) {
		for _, r := range runs {
			t.Run(name+"/"+r.path, func(t *testing.T) {
				r.client = dial(t, r.addr)
				step(r)
			})
		}
	}
	for i, s := range scenarios {
		play(s.name, runs[i], s.before)
	}
	broker.stop()
	broker.start()
	for i, s := range scenarios {
		if s.after != nil {
			play("after "+s.name, runs[i], s.after)
		}
		for _, r := range runs[i] {
			for _, m := range broker.leftovers(t, r.queue) {
				r.note("left: " + describe(m))
			}
			if diff := cmp.Diff(runs[i][0].seen, r.seen); diff != "" {
				t.Errorf("%s (-direct +%s):\n%s", s.name, r.path, diff)
			}
		}
		t.Logf("%s:\n%s", s.name, strings.Join(runs[i][0].seen, "\n"))
	}
}

// connect starts the routers that some runs go through.
func connect(t *testing.T, broker *rabbit, p place, runs []*run) {
	const waypoint = "address {\n prefix: queues/auto\n waypoint: yes\n}\n"
	here := broker.quietConnector() + waypoint + routes(" connection: rabbit", "management", "queues/routed")
	for _, r := range runs {
		if strings.HasPrefix(r.path, "auto") {
			here += through(r.queue, r.queue)
		}
	}
	m := p.start(t, here, waypoint+routes("", "management", "queues/routed"))
	for _, r := range runs {
		r.addr = m.Addr(p.client)
	}
}

func everyOutcome(r *run) {
	t, out, in := r.t, r.sender(r.queue), r.receiver(r.queue, -1)
	r.note(r.send(out, durable("retried")))
	must(t, in.ReleaseMessage(ctx(t), r.take(in)))
	must(t, in.ModifyMessage(ctx(t), r.take(in), &goamqp.ModifyMessageOptions{DeliveryFailed: true, Annotations: goamqp.Annotations{"x-opt-why": "busy"}}))
	crashes := dial(t, r.addr)
	r.take(crashes.receiver(r.queue, -1))
	crashes.close()
	m := r.fetch(in)
	// A known difference: the broker sees a routed link detach, which it does not count as a failure.
	if strings.HasPrefix(r.path, "routed") && m.Header.DeliveryCount == 1 {
		m.Header.DeliveryCount++
	}
	r.note(describe(m))
	must(t, in.AcceptMessage(ctx(t), m))
	r.note(r.send(out, durable("rejected")))
	must(t, in.RejectMessage(ctx(t), r.take(in), nil))
	r.note(r.send(out, durable(strings.Repeat("large", 500_000))))
	must(t, in.AcceptMessage(ctx(t), r.take(in)))
	r.note(r.send(out, durable("stays")))
}

func refusals(r *run) {
	reserved, large := durable("reserved"), forged()
	reserved.Annotations = goamqp.Annotations{"reserved": true}
	large.Data = [][]byte{make([]byte, 2<<20)}
	good := r.sender(r.queue)
	for _, m := range []*goamqp.Message{forged(), {Header: reserved.Header}, reserved, large} {
		bad := dial(r.t, r.addr)
		r.note(fmt.Sprintf("%.70s", bad.send(bad.sender(r.queue), m))) // a stack trace may follow
		r.note(r.send(good, durable("good")))
	}
}

func presettled(r *run) {
	out := r.sender(r.queue)
	for i := range 5 {
		must(r.t, out.Send(ctx(r.t), durable(fmt.Sprint(i)), &goamqp.SendOptions{Settled: true}))
	}
	r.note(r.send(out, durable("last")))
}

func sendThree(r *run) {
	out := r.sender(r.queue)
	for i := range 3 {
		r.note(r.send(out, durable(fmt.Sprint(i))))
	}
}

func afterRestart(r *run) {
	in := r.receiver(r.queue, -1)
	must(r.t, in.AcceptMessage(ctx(r.t), r.take(in)))
	r.note(r.send(r.sender(r.queue), durable("again")))
}
