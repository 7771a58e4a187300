package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// The backlog needs longer than stuckDeliverySeconds to fall below 70 % of its peak.
func TestLargeShrinkingBacklogHasNoCard(t *testing.T) {
	m := queueMesh(t, "stuckDeliverySeconds: 4")
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("No problems found")
	noBlame := recordTexts(t, b, "do not keep up|Behind")
	startWorker(t, rig.Session(t, m.Addr("B")), "tasks", messaging.Accepted)
	submitJobs(t, m, "E", "tasks", 240)
	b.WaitFor("tasks\tBacklog")
	time.Sleep(10 * time.Second)
	b.WaitFor("No problems found")
	noBlame()
}

func TestStuckGroupAndItsWorkerHaveOneCard(t *testing.T) {
	plan := harness.Pair()
	plan.Self = "stuckDeliverySeconds: 2\n shutdownTimeoutSeconds: 1"
	plan.Entities = "address {\n prefix: jobs\n messageGroups: yes\n}\n"
	m := harness.StartMesh(t, plan)
	rig.Receiver(t, rig.Session(t, m.Addr("A")), "jobs", raw.ReceiverOptions{Credit: 10, Manual: true})
	job, err := (&messaging.Message{Properties: &messaging.Properties{GroupID: "pallet-7"}, Body: "scan"}).Append(nil)
	rig.Must(t, err)
	out := rig.Sender(t, rig.Session(t, m.Addr("A")), "jobs", raw.SenderOptions{})
	for range 6 {
		rig.Must(t, out.Send(job, false))
	}
	waitForReport(m, "A", "stuck-receiver")
	waitForReport(m, "A", "stuck-group")
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("1 problem", `Stuck receiver on "jobs"`, `the group "pallet-7"`)
	wantCards(t, b, 1)
}

func wantCards(t *testing.T, b *browser.Page, n int) {
	t.Helper()
	if got := browser.Evaluate[int](b, `document.querySelectorAll(".problems > li").length`); got != n {
		t.Errorf("the page has %d cards, want %d:\n%s", got, n, b.Text())
	}
}

func TestLoneBatchSenderHasNoCardOfItsOwn(t *testing.T) {
	m := queueMesh(t, "stuckDeliverySeconds: 4")
	for router, queue := range map[string]string{"B": "jobs/near", "E": "jobs/far"} {
		startWorker(t, rig.Session(t, m.Addr("B")), queue, messaging.Accepted)
		out := rig.Sender(t, rig.Session(t, m.Addr(router)), queue, raw.SenderOptions{})
		go func() {
			for i := range uint64(3000) {
				if out.Send(raw.Numbered(nil, 100, i), false) != nil {
					return
				}
			}
		}()
	}
	b := browser.Open(t, page(m.Router("A")))
	noBlame := recordTexts(t, b, "dominates|close its connection")
	waitForReport(m, "E", "dominant-sender")
	b.WaitFor(`Workers of "jobs/near" do not keep up`, `Workers of "jobs/far" do not keep up`, "at router E sends", "2 problems")
	wantCards(t, b, 2)
	noBlame()
}

func TestOneMistypedPasswordHasNoCard(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	rig.Must(t, os.WriteFile(users, []byte("alice:{plain}secret\nbob:{plain}secret\n"), 0o600))
	r := harness.Start(t, fmt.Sprintf("router {\n id: test\n}\nlistener {\n host: 127.0.0.1\n port: %d\n http: yes\n authenticatePeer: yes\n"+
		" saslUsersFile: %s\n allowInsecure: yes\n}\n", harness.FreePort(t), users))
	operator := browser.Open(t, page(r))
	waitValue(t, operator, "document.activeElement.name", "user")
	operator.Do(chromedp.KeyEvent("alice\tsecret\r"))
	operator.WaitFor("No problems found")
	noAlarm := recordTexts(t, operator, "Login refused")

	b := browser.Open(t, page(r))
	waitValue(t, b, "document.activeElement.name", "user")
	b.Do(chromedp.KeyEvent("bob\twrong\r"))
	b.WaitFor("The user name or the password is wrong.")
	browser.Evaluate[string](operator, `location.hash = "#/refusals"`)
	operator.WaitFor("bob")
	operator.Click("Overview")
	time.Sleep(3 * time.Second) // for the page's next polls
	operator.WaitFor("No problems found")
	noAlarm()

	for _, attempts := range []string{"2", "3"} {
		b.Do(chromedp.KeyEvent("wrong\r"))
		b.WaitFor(attempts + " attempts have failed")
	}
	operator.WaitFor("Login refused", "3 logins of bob")
}

func TestExhaustedRetriesNameADistantWorker(t *testing.T) {
	plan := harness.Pair()
	plan.Entities = "address {\n prefix: jobs\n workQueue: yes\n retrySeconds: 1\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	startWorker(t, rig.Dial(t, m.Addr("B"), raw.Options{Container: "image-worker"}).MustSession(), "jobs", messaging.Modified(true, false, nil))
	submitJobs(t, m, "A", "jobs", 1)
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor(`Work queue "jobs" gave up jobs`, "Last failed attempt: modified by image-worker.")
}

func TestTopicFiguresAddUp(t *testing.T) {
	m := queueMesh(t, "")
	for _, router := range []string{"A", "B", "B"} {
		rig.Receiver(t, rig.Session(t, m.Addr(router)), "events/a", raw.ReceiverOptions{Credit: 200})
	}
	b := browser.Open(t, page(m.Router("A"))+"#/addresses/events%2Fa")
	b.WaitFor("Receivers (3)")
	submitJobs(t, m, "E", "events/a", 100)
	b.WaitFor("Total\n100\n", "Accepted\n100", "Under way\n0")
}
