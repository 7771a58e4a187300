package pressure

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// Anonymous senders come, send all that their credit allows to queues without a worker, and go.
func TestMemoryLimit_WorkQueueWithoutWorker(t *testing.T) {
	rig.Parallel(t)
	for _, c := range []struct {
		router        string
		queues, bytes int
	}{{"E", 1, 20_000}, {"A", 1, 20_000}, {"A", 1, 100}, {"A", 1e6, 100}, {"E", 1e6, 100}, {"A", 100, 20_000}}[:sized(6, 1)] {
		t.Run(fmt.Sprintf("%s/%d queues/%d bytes", c.router, c.queues, c.bytes), func(t *testing.T) {
			const limit = "memoryLimit: 64M"
			m := harness.StartMesh(t, harness.Plan{
				Nodes:    []harness.Node{{Name: "A", Self: limit}, {Name: "E", Edge: true, Self: limit}},
				Trunks:   []harness.Trunk{{From: "E", To: "A"}},
				Entities: "address {\n prefix: jobs\n workQueue: yes\n}\n",
			})
			router := m.Router(c.router)
			sent := leaveJobs(t, router.Addr(), c.queues, c.bytes)
			(&mix{T: t, Mesh: m}).newcomer(c.router)
			var problems []byte
			if !harness.Eventually(harness.Patience, func() bool {
				time.Sleep(time.Second)
				problems, _ = exec.Command(harness.Path(t), "stat", "problems", "--url", router.URL()).CombinedOutput()
				return strings.Contains(string(problems), `"jobs/`)
			}) {
				t.Errorf("no queue is named:\n%s", problems)
			}
			peak := max(m.Router("A").Sample().Peak, m.Router("E").Sample().Peak)
			report(t, "%d jobs wait; peak RSS %d MB", sent, peak/1_000_000)
			if rig.Full && peak > 64_000_000 { // see runMix
				t.Errorf("the RSS was %s", mib(peak))
			}
			if c.queues == 1 {
				// Near the limit, the router rejects unsettled jobs that would have to wait. Every other job must arrive.
				rejected := int(router.Metrics()[`sluice_messages_total{outcome="rejected"}`])
				if rejected > sent/10 {
					t.Errorf("%d of %d jobs were rejected", rejected, sent)
				}
				worker := rig.Receiver(t, rig.Session(t, m.Addr("A")), "jobs/0", raw.ReceiverOptions{Credit: 100})
				rig.Must(t, worker.WaitMessages(sent-rejected))
			}
		})
	}
}

func leaveJobs(t *testing.T, addr string, queues, bytes int) (sent int) {
	for range sized(1000, 100) {
		conn := rig.Dial(t, addr, raw.Options{})
		out := rig.Sender(t, conn.MustSession(), "", raw.SenderOptions{})
		conn.MustSession()                                     // its answer follows the first credit, if there is any
		impatient := time.AfterFunc(5*time.Second, conn.Abort) // its session window may close too
		n := min(out.Credit(), 20)
		for i := sent; i < sent+n; i++ {
			_ = out.Send(raw.Numbered(raw.To(fmt.Sprint("jobs/", i%queues)), bytes, 0), i%2 == 0) // then Close fails
		}
		if conn.Close() == nil {
			sent += n
		}
		impatient.Stop()
	}
	return sent
}
