package guarantees

import (
	"slices"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/spool/spooltest"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// This file has the loads of TestShutdown_RollingRestart: full queues, producers that fail over, a slow line and uploads.

const (
	imports = "imports" // a queue with a low watermark
	files   = "files"   // has wholeBytes
)

func withLoadedQueues(o *bubble.Options) {
	withRollingQueues(o)
	queue := o.Addresses[slices.IndexFunc(o.Addresses, func(a config.Address) bool { return a.Prefix == queued })]
	queue.Prefix = imports
	queue.WaitingHighCount = 300
	queue.WaitingLowCount = 150
	whole := config.DefaultAddress()
	whole.Prefix = files
	whole.WholeBytes = 32 << 20
	o.Addresses = append(o.Addresses, queue, whole)
}

// withStoredQueues is withLoadedQueues on a disk.
func withStoredQueues(o *bubble.Options) {
	withLoadedQueues(o)
	o.Disk = spooltest.New()
	for i := range o.Addresses {
		if a := &o.Addresses[i]; a.DeadLetterAddress != "" || a.Prefix == dead || a.Pattern == "*/"+dead {
			a.AcceptWhen = "stored"
		}
	}
}

type rollingLoad struct {
	imports  bool
	failover bool
	slowLine bool // between A and B
}

func (o *rollout) drawLoad() {
	o.load = rollingLoad{imports: o.rng.IntN(2) == 0, failover: o.rng.IntN(2) == 0, slowLine: o.path.ring && o.rng.IntN(2) == 0}
	if !o.load.slowLine {
		return
	}
	// In a ring, each router still has a fast line.
	o.mesh.SetLinkBetween("A", "B", &bubble.Link{RTT: oneOf(o.rng, o.rtt/2, 80*time.Millisecond), Bandwidth: 500e3})
	o.unlocked(o.line[0].Reset)
	o.sleep(5 * time.Second)
}

// importJobs fills a queue to its watermark. A producer may then fail over when it is disconnected, and fill the queue of another
// router. The function that importJobs returns ends the producers, and notes their accepted jobs.
func (o *rollout) importJobs(stopping string) (end func()) {
	if !o.load.imports {
		return func() {}
	}
	first := len(o.messages)
	var producers []*sender
	produce := func(at site) {
		s := o.sender(at, imports)
		s.size = 1000
		s.send(2000)
		producers = append(producers, s)
	}
	for range oneOf(o.rng, 1, 3) {
		produce(o.at(stopping))
	}
	o.sleep(time.Second)
	others := slices.DeleteFunc(slices.Clone(o.interiors), func(id string) bool { return id == stopping })
	if o.load.failover && len(others) > 0 {
		next := o.at(oneOf(o.rng, others...))
		o.after(propagation, func() { produce(next) })
	}
	return func() {
		o.sleep(propagation)
		for _, s := range producers {
			s.backlog = nil
			s.close()
		}
		o.sleep(propagation)
		for _, m := range o.messages[first:] {
			if slices.Contains(producers, m.sender) && m.hasOutcome && m.outcome == messaging.StateAccepted {
				o.accepted = append(o.accepted, m)
			}
		}
	}
}

// beginUpload sometimes sends half of a large message to a receiver at the stopping router. The function that it returns is
// called after the signal. It checks that an unrelated receiver is not held, and that the rest of the message arrives.
func (o *rollout) beginUpload(stopping string) (finish func()) {
	if o.rng.IntN(3) > 0 {
		return func() {}
	}
	at := o.at(stopping)
	address := oneOf(o.rng, files, jobs)
	receiver := o.worker(at, address, 1, 0)
	unrelated := o.worker(at, orders, 1, 0)
	o.sleep(2 * time.Second)
	s := o.readySender(at, oneOf(o.rng, address, ""))
	s.presettled = o.rng.IntN(2) == 0
	s.size = 1 << 20
	s.stallAt = 600 << 10
	s.sendWith(1, raw.To(address))
	o.sleep(tick)
	return func() {
		if !o.eventually(longestHold+time.Second, func() bool { return unrelated.ended }) {
			o.Errorf("%s holds a receiver for an upload to another address", stopping)
		}
		s.finishUpload()
		o.awaitReceived(time.Second, 1, receiver)
	}
}
