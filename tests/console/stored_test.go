package console

import (
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

func TestStoredQueueShowsItsDisk(t *testing.T) {
	plan := harness.Pair().WithEdge("north", "A")
	plan.Self = "shutdownTimeoutSeconds: 1\nspoolLimit: 16Mi\nspoolDirectory: " + t.TempDir()
	plan.Entities = "address {\n prefix: jobs\n workQueue: yes\n acceptWhen: stored\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	out := rig.Sender(t, rig.Dial(t, m.Addr("north"), raw.Options{}).MustSession(), "jobs", raw.SenderOptions{})
	b := browser.Open(t, page(m.Router("A"))+"#/addresses/jobs")
	b.WaitFor("Senders are attached, but not sending", "Disk of north\n0 jobs", "Retries\nwithout a limit")

	for i := range uint64(8) {
		rig.Must(t, out.Send(raw.Numbered(nil, 1000, i), false))
	}
	b.WaitFor("Disk of north\n8 jobs", "Workers\n0")
	checkFit(t, b, "stored-queue")

	go func() {
		for i := uint64(0); i < 200 && out.Send(raw.Numbered(nil, 100_000, i), false) == nil; i++ {
		}
	}()
	b.WaitFor("Disk full", "The disk of north has no room", "full or failing, so senders wait")
	checkFit(t, b, "full-disk")
}
