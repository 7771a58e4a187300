package compat

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

const (
	backlogJobs = 30
	jobTime     = 500 * time.Millisecond
	// jobsInFlight is how many a fault may affect: the one that the worker has, and those on their way to and from it.
	jobsInFlight = 3
)

// A backlog is a batch of jobs at router A, for a worker at C that takes one at a time. They pass B while that runs.
type backlog struct {
	deployment
	mesh      *harness.Mesh
	out       *amqp.Sender
	receipts  []amqp.SendReceipt
	recovered chan struct{} // closed when jobs take no more time

	mu   sync.Mutex
	done []int
}

func (d deployment) startBacklog() *backlog {
	b := &backlog{deployment: d, recovered: make(chan struct{}), mesh: harness.StartMesh(d.t, harness.Plan{
		Nodes:    harness.Interior(3),
		Trunks:   []harness.Trunk{{From: "B", To: "A"}, {From: "C", To: "B"}, {From: "C", To: "A", Cost: 5}},
		Self:     "shutdownTimeoutSeconds: 4",
		Entities: "address {\n prefix: jobs\n enableFallback: yes\n}\n",
		Options:  []harness.Option{harness.Executable(d.v.binary)},
	})}
	b.warmUp()
	b.work("C")
	b.out = d.sender(b.at("A"), "jobs")
	for i := range backlogJobs {
		receipt, err := b.out.SendWithReceipt(d.ctx, numbered(i), nil)
		must(d.t, err)
		b.receipts = append(b.receipts, receipt)
	}
	b.accepted(0)
	return b
}

func numbered(i int) *amqp.Message { return amqp.NewMessage([]byte(strconv.Itoa(i))) }

func (b *backlog) at(router string) *amqp.Session { return b.connect(b.mesh.Router(router).URL(), nil) }

// warmUp sends messages that need credit, so that the routers know how close they are, on a busy machine too.
func (b *backlog) warmUp() {
	in, out := b.receiver(b.at("C"), "warm-up"), b.sender(b.at("A"), "warm-up")
	for range 100 {
		b.deliver(out, in, amqp.NewMessage(make([]byte, 20<<10)))
		time.Sleep(20 * time.Millisecond)
	}
}

func (b *backlog) work(router string, capabilities ...string) {
	link, err := b.at(router).NewReceiver(b.ctx, "jobs", &amqp.ReceiverOptions{Credit: 1, SourceCapabilities: capabilities})
	must(b.t, err)
	go func() {
		for {
			m, err := link.Receive(b.ctx, nil)
			if err != nil {
				return
			}
			number, _ := strconv.Atoi(string(m.GetData()))
			b.mu.Lock()
			b.done = append(b.done, number)
			b.mu.Unlock()
			select {
			case <-time.After(jobTime):
			case <-b.recovered:
			}
			_ = link.AcceptMessage(b.ctx, m) // the next Receive fails too
		}
	}()
}

// accepted waits for the outcome of a job.
func (b *backlog) accepted(job int) bool {
	outcome, err := b.receipts[job].Wait(b.ctx)
	must(b.t, err)
	_, is := outcome.(*amqp.StateAccepted)
	return is
}

// finish waits for all outcomes, and compares what the workers have done with what was sent.
func (b *backlog) finish(resend bool) {
	close(b.recovered)
	for job := 1; job < backlogJobs; job++ {
		if !b.accepted(job) && resend {
			b.send(b.out, numbered(job))
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	lost, repeated, late := backlogJobs, 0, 0
	for i, job := range b.done {
		if slices.Contains(b.done[:i], job) {
			repeated++
			continue
		}
		lost--
		if job < slices.Max(b.done[:i+1]) {
			late++
		}
	}
	b.t.Logf("of %d jobs, %d are lost, %d repeated and %d out of order", backlogJobs, lost, repeated, late)
	if lost+repeated+late > jobsInFlight || resend && lost > 0 {
		b.t.Errorf("the fault has affected jobs that were waiting; the workers got %v", b.done)
	}
}

func slowWorkerBehind(stop func(*harness.Binary)) func(deployment) {
	return func(d deployment) {
		b := d.startBacklog()
		stop(b.mesh.Router("B"))
		b.mesh.Start("B")
		b.finish(true)
	}
}

// The sender resends nothing, and a fallback takes over.
func slowWorkerLosesItsRouter(d deployment) {
	b := d.startBacklog()
	b.work("A", "qd.fallback")
	b.mesh.Router("C").Kill()
	b.finish(false)
}
