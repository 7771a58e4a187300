package e2e

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/spool"
	"sluice/router/spool/spooltest"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

var storedQueue = config.Address{Prefix: "q", WorkQueue: true, AcceptWhen: "stored"}

func storedOptions(addresses ...config.Address) bubble.Options {
	return bubble.Options{Disk: spooltest.New(), Addresses: addresses, Limits: config.Limits{LocalTransactions: true}}
}

// A depot is a router with a disk.
type depot struct {
	*filterNet
	*bubble.Router
	disk *spooltest.Disk
}

func newDepot(t *testing.T, o bubble.Options) *depot {
	r := bubble.New(t, o)
	return &depot{&filterNet{Mesh: r.Mesh(), t: t}, r, o.Disk}
}

// newEdgeDepot returns a depot that is an edge router of the router "office", which has no disk.
func newEdgeDepot(t *testing.T, addresses ...config.Address) (d *depot, office *bubble.Router, line *bubble.Cable) {
	plain := slices.Clone(addresses)
	for i := range plain {
		plain[i].AcceptWhen = ""
	}
	m, o := bubble.NewMesh(t, bubble.Options{Addresses: plain}, "office"), storedOptions(addresses...)
	d = &depot{&filterNet{Mesh: m, t: t}, m.AddEdge(o, "depot"), o.Disk}
	line = d.Join(m.Router("office"))
	wait(11)
	return d, m.Router("office"), line
}

func (d *depot) client() *rawclient.Session { return d.clientOf("") }

func (d *depot) clientOf(tenant string) *rawclient.Session { return d.sessionIn(d.Router, tenant) }

func (d *depot) powerCut() {
	d.PowerCut(rand.New(rand.NewPCG(1, 1)))
	d.Router = d.Restart()
}

func (d *depot) status() spool.Status { return d.Inside().Spool.Status() }

// jobs describes durable messages with consecutive numbers.
type jobs struct {
	to, tenant         string
	first, count, size int
	anonymous, settled bool
	edit               func(n int, m *messaging.Message)
}

func numbers(first, count int) (list []int) {
	for n := range count {
		list = append(list, first+n)
	}
	return list
}

func (j jobs) encode(n int) []byte {
	m := rawclient.To(j.to)
	m.Header = &messaging.Header{Durable: true}
	if j.edit != nil {
		j.edit(n, m)
	}
	return rawclient.Numbered(m, max(j.size, 20), uint64(n))
}

// send sends the jobs for as long as credit comes within a second.
func (d *depot) send(j jobs) *rawclient.Sender {
	target := j.to
	if j.anonymous {
		target = ""
	}
	out := d.clientOf(j.tenant).MustSender(target, rawclient.SenderOptions{Name: "out"})
	for _, n := range numbers(j.first, j.count) {
		if out.Credit() == 0 {
			if wait(1); out.Credit() == 0 {
				break
			}
		}
		d.check(out.Send(j.encode(n), j.settled))
	}
	shortly()
	return out
}

func (d *depot) wantAccepted(out *rawclient.Sender, n int) {
	d.t.Helper()
	if got := out.Result(); got.Accepted != n || got.Settled != n {
		d.t.Errorf("the sender has heard %d outcomes, of which %d are accepted; want %d", got.Settled, got.Accepted, n)
	}
}

// store sends jobs that must all be accepted.
func (d *depot) store(j jobs) {
	d.t.Helper()
	d.wantAccepted(d.send(j), j.count)
}

var busyWorker = rawclient.ReceiverOptions{Credit: 200}

func (d *depot) wantEmpty() {
	d.t.Helper()
	wait(7)
	st := d.status()
	if files := d.disk.Files(); len(files) > 0 || st.Bytes != 0 || st.Stored != st.Done+st.DeadLetters+st.GivenUp+st.Damaged {
		d.t.Errorf("%d files remain, and the spool says %+v", len(files), st)
	}
}

func TestStored_JobsSurviveAPowerCut(t *testing.T) {
	for name, j := range map[string]jobs{
		"small":       {count: 2500},
		"anonymous":   {count: 600, anonymous: true},
		"pre-settled": {count: 600, settled: true},
		"large":       {count: 3, size: 1_500_000},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			d, office, line := newEdgeDepot(t, storedQueue)
			line.Cut()
			j.to = "q"
			if out := d.send(j); !j.settled {
				d.wantAccepted(out, j.count)
			}
			d.powerCut()
			d.Join(office)
			worker := logNumbers(d.session(office), "q", busyWorker)
			wait(15)
			worker.want(t, "the worker", numbers(0, j.count)...)
			d.wantEmpty()
			wantProblems(t, "the office needs no disk", d.Router)
		}))
	}
}

// A job that memory cannot hold is written as it arrives, and keeps its place among the small ones.
func TestStored_UploadsKeepTheirOrder(t *testing.T) {
	bubbles(func(t *testing.T) {
		q := storedQueue
		q.StreamAll = true
		d := newDepot(t, storedOptions(q))
		out := d.client().MustSender("q", rawclient.SenderOptions{})
		for n, size := range []int{20, 900_000, 20, 700_000, 800_000, 20} {
			d.check(out.Send(jobs{to: "q", size: size}.encode(n), false))
		}
		if out.Stream(900_000, bytes.NewReader(jobs{to: "q", size: 900_000}.encode(6)[:500_000]), false) == nil {
			t.Fatal("the last job is complete")
		}
		wait(1)
		d.check(out.SendAbort())
		wait(1)
		if got := out.Result(); got.Accepted != 6 {
			t.Errorf("the sender has heard %+v", got)
		}
		d.powerCut()
		worker := logNumbers(d.client(), "q", busyWorker)
		wait(2)
		worker.want(t, "the worker", numbers(0, 6)...)
		d.wantEmpty()
	})(t)
}

func TestStored_TooLargeJobIsRejected(t *testing.T) {
	bubbles(func(t *testing.T) {
		q := storedQueue
		q.WholeBytes = 300_000
		d := newDepot(t, storedOptions(q))
		out := d.send(jobs{to: "q", count: 1, size: 900_000})
		wait(1)
		if got := out.Result(); got.Rejected != 1 {
			t.Errorf("the sender has heard %+v", got)
		}
		d.wantEmpty()
	})(t)
}

func TestStored_NothingIsAcceptedWhileFlushesFail(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions(storedQueue))
		d.store(jobs{to: "q", count: 5})
		var fails atomic.Bool
		fails.Store(true)
		d.disk.Before(func(op string) error {
			if op == "flush" && fails.Load() {
				return errors.New("input/output error")
			}
			return nil
		})
		out := d.send(jobs{to: "q", first: 5, count: 5})
		wait(3)
		d.wantAccepted(out, 0)
		wantProblem(t, d.Router, measure.Spool, "input/output error")
		fails.Store(false)
		wait(2)
		d.wantAccepted(out, 5)
		d.powerCut()
		worker := logNumbers(d.client(), "q", busyWorker)
		wait(2)
		worker.want(t, "the worker", numbers(0, 10)...)
	})(t)
}

// A bad sector costs the jobs in it. A disk that fails as a whole costs none, however long that lasts.
func TestStored_UnreadableJobs(t *testing.T) {
	for name, isBadSector := range map[string]bool{"bad sector": true, "outage": false} {
		t.Run(name, bubbles(func(t *testing.T) {
			d := newDepot(t, storedOptions(storedQueue))
			var isDown atomic.Bool
			d.disk.Before(func(op string) error {
				if isDown.Load() || op == "read" && !isBadSector { // or the jobs would be in memory before the outage
					return errors.New("input/output error")
				}
				return nil
			})
			d.store(jobs{to: "q", count: 10, size: 20_000})
			want := numbers(0, 10)
			if isBadSector {
				d.Stop()
				d.Ended()
				for path := range d.disk.Files() {
					d.disk.SetUnreadable(path, 88_000) // the end of one job, and the beginning of the next
				}
				d.Router, want = d.Restart(), slices.Delete(want, 3, 5)
			}
			isDown.Store(!isBadSector)
			worker := logNumbers(d.client(), "q", busyWorker)
			wait(30)
			wantProblem(t, d.Router, measure.Spool, "cannot write or read")
			wait(300)
			d.disk.Before(nil)
			wait(10)
			worker.want(t, "the worker", want...)
			if got := d.status(); got.Damaged != uint64(10-len(want)) || got.Done != uint64(len(want)) {
				t.Errorf("the spool says %+v", got.Counts)
			}
		}))
	}
}

func TestStored_FullQueueStopsOnlyItsSenders(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := storedOptions(storedQueue)
		o.Configure = func(c *config.Config) { c.Router.SpoolLimit = 4 << 20 }
		d := newDepot(t, o)
		blocked := d.send(jobs{to: "q/absent", count: 1000, size: 10_000})
		wait(1)
		stored := blocked.Result().Accepted
		if stored < 270 || stored > 295 || blocked.Result().Settled != stored {
			t.Fatalf("the sender has heard %+v, want about 70 %% of the spool accepted", blocked.Result())
		}
		d.Inside().Problems()
		wait(11)
		wantProblem(t, d.Router, measure.Spool, `senders to "q/absent" wait`)

		healthy := logNumbers(d.client(), "q/healthy", busyWorker)
		out := d.send(jobs{to: "q/healthy", count: 600, size: 10_000})
		wait(5)
		d.wantAccepted(out, 600)
		healthy.want(t, "the other queue's worker", numbers(0, 600)...)

		late := logNumbers(d.client(), "q/absent", busyWorker)
		wait(5)
		d.wantAccepted(blocked, blocked.Result().Sent)
		late.want(t, "the late worker", numbers(0, blocked.Result().Sent)...)
		d.wantEmpty()
	})(t)
}

func TestStored_StuckGroupHoldsUpNoOther(t *testing.T) {
	bubbles(func(t *testing.T) {
		q := storedQueue
		q.MessageGroups = true
		d := newDepot(t, storedOptions(q))
		d.store(jobs{to: "q", count: 5000, edit: func(n int, m *messaging.Message) {
			m.Properties.GroupID = "stuck"
			if n == 4999 {
				m.Properties.GroupID = "other"
			}
		}})
		hung := logNumbers(d.client(), "q", rawclient.ReceiverOptions{Credit: 10, Manual: true})
		wait(1)
		hung.want(t, "the worker that hangs", 0, 4999)
		d.powerCut()
		worker := logNumbers(d.client(), "q", busyWorker)
		wait(5)
		worker.mu.Lock()
		worker.numbers = slices.DeleteFunc(worker.numbers, func(n int) bool { return n == 4999 })
		worker.mu.Unlock()
		worker.want(t, "the next worker", numbers(0, 4999)...)
		d.wantEmpty()
	})(t)
}

// answerAll runs a worker that gives each job the same outcome.
func (d *depot) answerAll(address string, outcome messaging.DeliveryState, seconds int) (attempts int) {
	ids := make(chan amqp.DeliveryNumber, 1000)
	worker := d.client().MustReceiver(address, rawclient.ReceiverOptions{Credit: 100, Manual: true, Frame: func(f *rawclient.Frame) {
		if f.Last {
			ids <- f.ID
		}
	}})
	for end := time.After(time.Duration(seconds) * time.Second); ; attempts++ {
		select {
		case id := <-ids:
			worker.Settle(id, outcome)
		case <-end:
			d.check(worker.Detach())
			return attempts
		}
	}
}

func TestStored_FailingJobIsKeptForEver(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions(storedQueue))
		d.store(jobs{to: "q", count: 1})
		if attempts := d.answerAll("q", messaging.Released, 400); attempts < 30 {
			t.Errorf("the job was tried %d times", attempts)
		}
		d.answerAll("q", messaging.Rejected(nil), 15)
		if got := d.status().Counts; got != (spool.Counts{Stored: 1, GivenUp: 1}) {
			t.Errorf("the spool has counted %+v", got)
		}
		d.wantEmpty()
	})(t)
}

func TestStored_DeadLettersAreStoredToo(t *testing.T) {
	bubbles(func(t *testing.T) {
		q := storedQueue
		q.DeadLetterAddress, q.TTL = "failed", time.Minute
		d := newDepot(t, storedOptions(q, config.Address{Prefix: "failed", WorkQueue: true, AcceptWhen: "stored", WaitingHighCount: 2, WaitingLowCount: 1}))
		d.store(jobs{to: "q", count: 10})
		d.answerAll("q", messaging.Rejected(nil), 2)
		d.store(jobs{to: "q", first: 10, count: 5})
		wait(65)
		if got := d.status().Queues[1].Counts; got != (spool.Counts{Stored: 15, DeadLetters: 15}) {
			t.Errorf("the queue has counted %+v", got)
		}
		d.powerCut()
		worker, reader := logNumbers(d.client(), "q", busyWorker), logNumbers(d.client(), "failed", busyWorker)
		wait(2)
		worker.want(t, "the worker")
		reader.want(t, "the reader", numbers(0, 15)...)
		d.wantEmpty()
	})(t)
}

// The time on the disk counts, also across a restart.
func TestStored_TimeToLive(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions(storedQueue))
		d.store(jobs{to: "q", count: 2, edit: func(n int, m *messaging.Message) { m.Header.TTL, m.Header.HasTTL = []uint32{50_000, 100_000}[n], true }})
		wait(30)
		d.Stop()
		d.Router = d.Restart()
		wait(30)
		var ttl atomic.Uint32
		d.client().MustReceiver("q", rawclient.ReceiverOptions{Credit: 10, Frame: func(f *rawclient.Frame) {
			ttl.Add(orPanic(messaging.DecodeMessage(f.Payload)).Header.TTL)
		}})
		wait(1)
		if left := ttl.Load(); left < 38_000 || left > 40_000 {
			t.Errorf("the worker has got jobs with %d ms to live, want one with about 40 s", left)
		}
		d.wantEmpty()
	})(t)
}

var auditSections = []config.Address{{Prefix: "t", Distribution: config.Topic}, {Pattern: "$share/audit/t/#", AcceptWhen: "stored"}}

func TestStored_SubscriptionFreesItsPublishers(t *testing.T) {
	bubbles(func(t *testing.T) {
		d, office, line := newEdgeDepot(t, auditSections...)
		alarm := logNumbers(d.client(), "t/a", busyWorker)
		logNumbers(d.session(office), "t/#", rawclient.ReceiverOptions{Credit: 100, Manual: true}) // a dashboard that hangs
		wait(1)
		d.store(jobs{to: "t/a", count: 20})
		line.Cut()
		d.store(jobs{to: "t/a", first: 20, count: 20, anonymous: true})
		alarm.want(t, "the local alarm", numbers(0, 40)...)
		d.powerCut()
		d.store(jobs{to: "t/b", first: 40, count: 20})
		d.Join(office)
		audit := logNumbers(d.session(office), "$share/audit/t/#", busyWorker)
		wait(10)
		audit.want(t, "the worker", numbers(0, 60)...)
		d.wantEmpty()
	})(t)
}

// A commit needs neither a worker nor an uplink.
func TestStored_CommitNeedsNoWorker(t *testing.T) {
	for _, line := range []string{"up", "cut", "silent"} {
		t.Run(line, bubbles(func(t *testing.T) {
			d, _, cable := newEdgeDepot(t, storedQueue)
			switch line {
			case "cut":
				cable.Cut()
			case "silent":
				d.Freeze("office")
			}
			client := (&txnNetwork{near: d.Router, far: d.Router, patience: 5 * time.Second}).client().declare()
			out := client.sender("q")
			for i := range 3 {
				client.post(out, "", i, 10)
			}
			id := client.ask(dischargeBody(client.txn, false))
			wait(1)
			if err := client.rejection(id); err != nil {
				t.Fatal(err)
			}
			d.powerCut()
			worker := logNumbers(d.client(), "q", busyWorker)
			wait(1)
			worker.want(t, "the worker", 0, 1, 2)
		}))
	}
}

func TestStored_OfflineRouterRemembersThatABrokerCoordinates(t *testing.T) {
	bubbles(func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{LinkRoutes: []config.LinkRoute{{Prefix: "$coordinator", Direction: "in", ContainerID: "broker"}}}, "office")
		edge := m.AddEdge(storedOptions(storedQueue), "depot")
		line := edge.Join(m.Router("office"))
		wait(11)
		for _, state := range []string{"online", "offline"} {
			a := amqptest.Sending("", 0, "")
			a.Target = messaging.TargetField{Coordinator: new(messaging.Coordinator)}
			if l := (&txnNetwork{near: edge, far: edge}).client().attach(a); l.reply.Target.Coordinator != nil {
				t.Errorf("the router coordinates in place of the broker while it is %s", state)
			}
			line.Cut()
		}
	})(t)
}

// A planned stop is quick, hands nothing over, and repeats nothing that is done.
func TestStored_StopLeavesJobsOnTheDisk(t *testing.T) {
	bubbles(func(t *testing.T) {
		d, office, _ := newEdgeDepot(t, storedQueue)
		d.store(jobs{to: "q", count: 1500})
		worker := logNumbers(d.session(office), "q", rawclient.ReceiverOptions{})
		worker.AddCredit(10)
		wait(1)
		began := time.Now()
		d.Stop()
		d.Ended()
		if took := time.Since(began); took > 2*time.Second || d.LostJobs() != 0 {
			t.Errorf("the stop took %v, and lost %d jobs", took, d.LostJobs())
		}
		worker.AddCredit(2000)
		wait(5)
		worker.want(t, "the worker", numbers(0, 10)...)
		d.Router = d.Restart()
		wait(10)
		worker.want(t, "the worker", numbers(10, 1490)...)
	})(t)
}

func TestStored_NoChangeOfConfigurationDeletesAJob(t *testing.T) {
	for name, c := range map[string]struct {
		section    config.Address
		to, source string
	}{
		"queue":        {storedQueue, "q", "q"},
		"subscription": {auditSections[1], "t/a", "$share/audit/t/#"},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			d := newDepot(t, storedOptions(auditSections[0]))
			if d.status().InUse {
				t.Error("a router without the setting has a spool")
			}
			d.ReloadWith(c.section)
			d.store(jobs{to: c.to, count: 1500})
			d.ReloadWith()
			wait(2)
			wantProblems(t, "no job has been given up", d.Router)
			wait(400)
			wantProblem(t, d.Router, measure.Spool, "1500 jobs", "no longer has")

			c.section.AcceptWhen = "" // the backlog goes first
			d.ReloadWith(c.section)
			wait(2)
			out := d.send(jobs{to: c.to, first: 1500, count: 10})
			worker := logNumbers(d.client(), c.source, busyWorker)
			wait(10)
			d.wantAccepted(out, 10)
			worker.want(t, "the worker", numbers(0, 1510)...)
			d.wantEmpty()
		}))
	}
}

func TestStored_BacklogIsReported(t *testing.T) {
	bubbles(func(t *testing.T) {
		d := newDepot(t, storedOptions(storedQueue))
		d.store(jobs{to: "q", count: 1500})
		d.Inside().Problems()
		wait(11)
		if p := wantProblem(t, d.Router, measure.NoReceivers); p.Waiting != 1500 || strings.Contains(p.Text, "sender") {
			t.Errorf("%d jobs wait: %s", p.Waiting, p.Text)
		}
		if row := d.Inside().Traffic()[0]; row.Waiting != 1500 || row.StoredJobs != 1500 || row.Balance.Received != 1500 || row.Balance.UnderWay() != 0 {
			t.Errorf("the traffic is %+v", row)
		}
		logNumbers(d.client(), "q", busyWorker)
		d.wantEmpty()
		if got := d.Inside().Balance().Received; got != 1500 {
			t.Errorf("%d messages are counted, want each job once", got)
		}
	})(t)
}

func TestStored_SenderAttachesWhileTheLineIsSilent(t *testing.T) {
	bubbles(func(t *testing.T) {
		d, _, _ := newEdgeDepot(t, storedQueue)
		d.Freeze("office")
		began := time.Now()
		d.store(jobs{to: "q", count: 1})
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the job was accepted after %v", took)
		}
	})(t)
}

func TestStored_DirectoryIsNeverGuessedOrShared(t *testing.T) {
	dir := t.TempDir()
	start := func(routerSection string) (*router.Router, error) {
		text := "router: {" + routerSection + "}\nlistener: [{host: 127.0.0.1, port: 0}]\naddress: [{prefix: q, workQueue: true, acceptWhen: stored}]"
		c, mistakes := config.LoadText("sluice.yaml", text, config.Options{})
		if c == nil {
			t.Fatal(mistakes)
		}
		return router.New(router.Options{Config: c})
	}
	first, err := start("id: a, spoolDirectory: '" + dir + "'")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = first.Close() }()
	for section, want := range map[string]string{
		"id: b":                                "set spoolDirectory and id",
		"spoolDirectory: '" + dir + "'":        "set spoolDirectory and id",
		"id: a, spoolDirectory: '" + dir + "'": `another router with the id "a"`,
	} {
		if _, err := start(section); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", section, err, want)
		}
	}
}

func TestTTLSeconds(t *testing.T) {
	const ttl = 10 * time.Second
	declared := config.Address{Pattern: "$share/s/t/#"}
	limited := config.Address{Pattern: declared.Pattern, TTL: ttl}
	for name, c := range map[string]struct {
		sections   []config.Address
		to, source string
	}{
		"work queue":   {[]config.Address{{Prefix: "q", WorkQueue: true, AcceptWhen: "queued", TTL: ttl}}, "q", "q"},
		"stored queue": {[]config.Address{{Prefix: "q", WorkQueue: true, AcceptWhen: "stored", TTL: ttl}}, "q", "q"},
		"topic":        {[]config.Address{{Prefix: "t", Distribution: config.Topic, TTL: ttl}, declared}, "t/a", declared.Pattern},
		"subscription": {[]config.Address{{Prefix: "t", Distribution: config.Topic}, limited, {Pattern: "$share/other/t/#"}}, "t/a", declared.Pattern},
	} {
		for kind, anonymous := range map[string]bool{"target": false, "anonymous": true} {
			t.Run(name+"/"+kind, bubbles(func(t *testing.T) {
				d := newDepot(t, storedOptions(c.sections...))
				d.send(jobs{to: c.to, count: 2, anonymous: anonymous, edit: func(n int, m *messaging.Message) { m.Header.TTL, m.Header.HasTTL = uint32(n)*60_000, n > 0 }})
				wait(12)
				d.send(jobs{to: c.to, first: 2, count: 1, anonymous: anonymous})
				worker := logNumbers(d.client(), c.source, busyWorker)
				wait(1)
				worker.want(t, "the worker", 1, 2)
			}))
		}
	}
}

// The jobs have been rejected, and wait for a dead-letter queue that has no room.
func TestStored_StopKeepsPendingDeadLetters(t *testing.T) {
	bubbles(func(t *testing.T) {
		q := storedQueue
		q.DeadLetterAddress = "failed"
		d := newDepot(t, storedOptions(q, config.Address{Prefix: "failed", WorkQueue: true, AcceptWhen: "stored"}))
		d.store(jobs{to: "q", count: 10})
		d.disk.SetCapacity(1)
		wait(2)
		d.send(jobs{to: "failed", first: 10, count: 1})
		d.answerAll("q", messaging.Rejected(nil), 2)
		d.Stop()
		d.Ended()
		d.disk.SetCapacity(0)
		d.Router = d.Restart()
		worker := logNumbers(d.client(), "q", busyWorker)
		wait(1)
		worker.want(t, "the worker", numbers(0, 10)...)
	})(t)
}

func TestStored_UploadsDoNotWaitForEachOther(t *testing.T) {
	bubbles(func(t *testing.T) {
		q := storedQueue
		q.StreamAll = true
		o := storedOptions(q)
		o.Configure = func(c *config.Config) { c.Router.SpoolLimit = 2 << 20 }
		d := newDepot(t, o)
		worker := logNumbers(d.client(), "q", busyWorker)
		var senders []*rawclient.Sender
		for n := range 3 {
			out, job := d.client().MustSender("q", rawclient.SenderOptions{}), jobs{to: "q", size: 900_000}.encode(n)
			senders = append(senders, out)
			go func() {
				_ = out.Stream(int64(len(job)), io.MultiReader(bytes.NewReader(job[:800_000]), pause{}, bytes.NewReader(job[800_000:])), false)
			}()
		}
		wait(10)
		accepted, rejected := 0, 0
		for _, out := range senders {
			accepted, rejected = accepted+out.Result().Accepted, rejected+out.Result().Rejected
		}
		if accepted != 2 || rejected != 1 || worker.count() != 2 {
			t.Errorf("%d jobs are accepted, %d rejected and %d delivered", accepted, rejected, worker.count())
		}
	})(t)
}

// A pause is an empty reader that takes a second.
type pause struct{}

func (pause) Read([]byte) (int, error) {
	time.Sleep(time.Second)
	return 0, io.EOF
}

// Neither job fits into memory twice. The one without a worker stays on the disk, and does not keep the other there.
func TestStored_LargeJobsInLittleMemory(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := storedOptions(storedQueue)
		o.MemoryLimit = 32 << 20
		d := newDepot(t, o)
		d.store(jobs{to: "q/absent", count: 1, size: 20_000_000})
		d.store(jobs{to: "q/served", count: 2, size: 20_000_000})
		d.Stop()
		d.Router = d.Restart()
		wait(5)
		if used := d.Memory().InUse(); used > 10<<20 {
			t.Errorf("jobs without a worker take %d bytes of memory", used)
		}
		worker := logNumbers(d.client(), "q/served", busyWorker)
		wait(10)
		worker.want(t, "the worker", 0, 1)
	})(t)
}

func TestStored_NewTTLSparesTheBacklog(t *testing.T) {
	bubbles(func(t *testing.T) {
		d, q := newDepot(t, storedOptions()), storedQueue
		d.ReloadWith(q)
		d.store(jobs{to: "q", count: 1500})
		q.TTL = time.Second
		d.ReloadWith(q)
		wait(5)
		worker := logNumbers(d.client(), "q", rawclient.ReceiverOptions{})
		for range 3 {
			worker.AddCredit(500)
			wait(3)
		}
		worker.want(t, "the worker", numbers(0, 1500)...)
	})(t)
}

// Qpid Dispatch has no named subscriptions, so the backlog of one cannot pass it.
func TestStored_SubscriptionBehindDispatchIsReported(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := storedOptions(auditSections...)
		u := uplinkedWith(t, o)
		d := &depot{&filterNet{Mesh: u.Mesh(), t: t}, u.Router, o.Disk}
		d.store(jobs{to: "t/a", count: 20, anonymous: true})
		d.Inside().Problems()
		wait(11)
		wantProblem(t, d.Router, measure.NoTopicSupport, "QDR.A", "cannot get the 20 jobs")
		if got := d.status().Queues[0].Jobs; got != 20 {
			t.Errorf("%d jobs are on the disk, want 20", got)
		}
	})(t)
}
