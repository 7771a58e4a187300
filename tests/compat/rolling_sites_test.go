package compat

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// jobsDocument is the configuration of a mesh with a work queue, whose jobs no sender will resend. The number makes each
// version differ.
const jobsDocument = `
address: [{prefix: jobs, workQueue: true, acceptWhen: queued}, {prefix: change%d}]
user: [{name: alice, password: secret}]
policy: {enableVhostPolicy: true}
vhost:
  - hostname: $default
    groups:
      all: {users: "*", remoteHosts: "*", sources: "*", targets: "*", allowDynamicSource: true, allowAnonymousSender: true}
`

// The sites of a mesh that the release has made are upgraded one at a time, while each has a producer, a worker and a backlog.
// The configuration changes whenever a site other than the CA's is stopped, so that the site has to catch up.
func TestRollingUpgradeOfSites(t *testing.T) {
	harness.SkipQuickRun(t, "a build of the previous release")
	t.Parallel()
	old, current := previousBinary(t), version{name: "current", binary: harness.Path(t)}
	home := t.TempDir()
	address := func() string { return fmt.Sprintf("127.0.0.1:%d", harness.FreePort(t)) }
	sites := []string{"rome", "paris", "oslo", "shop"} // in the order of the upgrade
	local, routers := map[string]string{}, map[string]*harness.Binary{}
	options := func(site string) string {
		local[site] = address()
		return " --dir " + site + " --http none --listen " + local[site]
	}
	changes := 0
	apply := func(v version) {
		changes++
		writeFile(t, home, "shared.yaml", fmt.Sprintf(jobsDocument, changes))
		v.run(t, home, "mesh apply shared.yaml --dir paris --yes --force")
	}

	old.run(t, home, "mesh init paris --address "+address()+options("paris"))
	routers["paris"] = old.startSite(t, home, "paris", "")
	apply(old)
	for _, site := range []string{"rome", "oslo", "shop"} {
		invitation, join := "", " --address "+address()
		if site == "shop" {
			invitation, join = " --edge", ""
		}
		writeFile(t, home, "token", old.run(t, home, "mesh invite "+site+" --dir paris"+invitation))
		old.run(t, home, "mesh join file:token"+join+options(site))
		routers[site] = old.startSite(t, home, site, "")
	}
	awaitMesh := func() {
		for _, site := range sites[:3] {
			stat := "stat general --url amqp://" + local[site]
			for _, other := range sites[:3] {
				current.await(t, home, stat+" --router "+other, other)
			}
			current.await(t, home, stat+" --edge shop", "shop")
		}
	}
	awaitMesh()

	ledger := &jobLedger{done: map[string]int{}}
	producing, stopProducers := context.WithCancel(t.Context())
	working, stopWorkers := context.WithCancel(t.Context())
	var producers, workers sync.WaitGroup
	defer workers.Wait()
	defer stopWorkers()
	defer producers.Wait()
	defer stopProducers()
	for _, site := range sites {
		producers.Go(func() { reconnecting(producing, local[site], ledger.produce) })
		workers.Go(func() { reconnecting(working, local[site], ledger.work) })
	}
	ca := old
	for _, site := range sites {
		if !harness.Eventually(harness.Patience, func() bool { return ledger.backlog() >= maxBacklog/2 }) {
			t.Fatalf("there is no backlog before the upgrade of %s", site)
		}
		routers[site].Stop()
		if site == "paris" {
			ca = current
		} else {
			apply(ca)
		}
		began := time.Now()
		routers[site] = current.startSite(t, home, site, "")
		awaitMesh()
		t.Logf("%s has rejoined %v after its start, with a backlog of %d jobs in the mesh", site, time.Since(began).Round(time.Millisecond), ledger.backlog())
	}
	stopProducers()
	producers.Wait()
	harness.Eventually(harness.Patience, func() bool { return ledger.backlog() == 0 })
	stopWorkers()
	workers.Wait()
	repeated := 0
	for _, runs := range ledger.done {
		repeated += runs - 1
	}
	t.Logf("%d jobs were accepted, %d lost and %d repeated", len(ledger.accepted), ledger.backlog(), repeated)
	if lost := ledger.backlog(); lost > 0 {
		t.Errorf("%d accepted jobs were lost", lost)
	}
}

// maxBacklog is the number of unfinished jobs at which the producers pause.
const maxBacklog = 600

// A jobLedger produces and does numbered jobs. A job that the router has accepted must be done.
type jobLedger struct {
	mu       sync.Mutex // guards the fields below
	sent     int
	accepted []string
	done     map[string]int
}

// backlog returns the number of accepted jobs that are not done.
func (l *jobLedger) backlog() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, job := range l.accepted {
		if l.done[job] == 0 {
			n++
		}
	}
	return n
}

func (l *jobLedger) produce(ctx context.Context, session *amqp.Session) {
	sender, err := session.NewSender(ctx, "jobs", nil)
	for ; err == nil && ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		if l.backlog() >= maxBacklog {
			continue
		}
		l.mu.Lock()
		l.sent++
		job := fmt.Sprint(l.sent)
		l.mu.Unlock()
		var receipt amqp.SendReceipt
		if receipt, err = sender.SendWithReceipt(ctx, amqp.NewMessage([]byte(job)), nil); err != nil {
			return
		}
		var outcome amqp.DeliveryState
		outcome, err = receipt.Wait(ctx)
		if _, accepted := outcome.(*amqp.StateAccepted); accepted {
			l.mu.Lock()
			l.accepted = append(l.accepted, job)
			l.mu.Unlock()
		}
	}
}

func (l *jobLedger) work(ctx context.Context, session *amqp.Session) {
	receiver, err := session.NewReceiver(ctx, "jobs", &amqp.ReceiverOptions{Credit: 5})
	for err == nil {
		var m *amqp.Message
		if m, err = receiver.Receive(ctx, nil); err != nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
		l.mu.Lock()
		l.done[string(m.GetData())]++
		l.mu.Unlock()
		err = receiver.AcceptMessage(ctx, m)
	}
}
