package console

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

const receiveSections = `address {
 prefix: jobs
 workQueue: yes
 acceptWhen: queued
 deadLetterAddress: failed
}
address {
 prefix: brief
 workQueue: yes
 acceptWhen: queued
 unsettledTimeoutSeconds: 3
}
address {
 prefix: perishable
 workQueue: yes
 acceptWhen: queued
 ttlSeconds: 10
}
address {
 prefix: failed
 workQueue: yes
}
address {
 prefix: tasks
 workQueue: yes
}
address {
 prefix: news
 distribution: topic
}
address {
 prefix: prices
 distribution: multicast
}
`

// receiveMesh starts the interior routers A and B, and the edge router E.
func receiveMesh(t *testing.T) *harness.Mesh {
	plan := harness.Pair().WithEdge("E", "A")
	plan.Self = "shutdownTimeoutSeconds: 1"
	plan.Entities = receiveSections
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	return m
}

// sendTexts sends the messages "text 1." to "text n.".
func sendTexts(t *testing.T, out *raw.Sender, n int, settled bool) {
	for i := range n {
		message, err := (&messaging.Message{Body: fmt.Sprintf("text %d.", i+1)}).Append(nil)
		rig.Must(t, err)
		rig.Must(t, out.Send(message, settled))
	}
}

// wantTexts receives from an address, and expects the messages of sendTexts with the numbers first to last, in order.
func wantTexts(t *testing.T, addr, address string, first, last int) {
	t.Helper()
	var mu sync.Mutex
	var got, want []string
	in := rig.Receiver(t, rig.Session(t, addr), address, raw.ReceiverOptions{Credit: 100, Frame: func(f *raw.Frame) {
		mu.Lock()
		defer mu.Unlock()
		_, text, _ := strings.Cut(string(f.Payload), "text ")
		got = append(got, text)
	}})
	for n := first; n <= last; n++ {
		want = append(want, fmt.Sprint(n, "."))
	}
	harness.Eventually(browser.Patience, func() bool { return in.Messages() >= len(want) })
	mu.Lock()
	defer mu.Unlock()
	if !slices.Equal(got, want) {
		t.Errorf("%s has the messages %v, want %v", address, got, want)
	}
}

// wantNoFailure fails if any router has counted a failed attempt or a dead letter for an address.
func wantNoFailure(t *testing.T, m *harness.Mesh, address string) {
	t.Helper()
	out, err := exec.Command(harness.Path(t), "stat", "traffic", address, "--all", "-o", "json", "--url", "amqp://"+m.Addr("A")).Output()
	rig.Must(t, err)
	if len(out) == 0 {
		t.Fatalf("no router reports %s", address)
	}
	for line := range strings.Lines(string(out)) {
		var row struct{ FailedAttempts, DeadLetters, Dropped int }
		rig.Must(t, json.Unmarshal([]byte(line), &row))
		if row.FailedAttempts+row.DeadLetters+row.Dropped > 0 {
			t.Errorf("a message has failed: %s", line)
		}
	}
}

func waitHeld(t *testing.T, b *browser.Page, text string) {
	t.Helper()
	const held = "document.querySelector('.held pre')?.textContent ?? ''"
	if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[string](b, held) == text }) {
		t.Fatalf("the page does not hold %q:\n%s", text, b.Text())
	}
}

// Only the job that the user removes is gone. The others keep their order and have not failed, however the user leaves.
func TestReceiveTakesOneJobAtATime(t *testing.T) {
	for _, at := range []struct{ console, sender string }{{"A", "A"}, {"B", "E"}, {"E", "B"}} {
		t.Run(at.sender+" to "+at.console, func(t *testing.T) {
			m := receiveMesh(t)
			out := rig.Sender(t, rig.Session(t, m.Addr(at.sender)), "jobs", raw.SenderOptions{})
			sendTexts(t, out, 41, false)
			rig.Must(t, out.WaitSettled(41))
			url := page(m.Router(at.console)) + "console/#/addresses/jobs"
			b := browser.Open(t, url)
			for range 12 { // a job is given up after ten crashes
				b.Click("Receive here")
				waitHeld(t, b, "text 1.")
				b.Click("Put it back")
			}
			b.Click("Receive here")
			waitHeld(t, b, "text 1.")
			b.Click("Accept and remove it")
			waitHeld(t, b, "text 2.")
			b.WaitFor("text 1. removed", "text 1. put back")
			browser.Evaluate[bool](b, "document.querySelector('.test').scrollIntoView(), true")
			b.Picture("receive")

			b.Click("Overview")
			for _, leave := range []func(){
				func() { b.Visit("about:blank") },
				b.CloseTab,
			} {
				b.Visit(url)
				b.Click("Receive here")
				waitHeld(t, b, "text 2.")
				leave()
			}
			if !harness.Eventually(browser.Patience, func() bool { return len(consoleConnections(t, m.Addr(at.console))) == 0 }) {
				t.Fatal("the closed tab is still connected")
			}
			wantNoFailure(t, m, "jobs")
			wantTexts(t, m.Addr(at.console), "jobs", 2, 41)
		})
	}
}

// consoleConnections returns the lines of "sluice stat connections" that belong to consoles.
func consoleConnections(t *testing.T, addr string) []string {
	out, err := exec.Command(harness.Path(t), "stat", "connections", "-o", "json", "--url", "amqp://"+addr).Output()
	rig.Must(t, err)
	return slices.DeleteFunc(slices.Collect(strings.Lines(string(out))), func(line string) bool { return !strings.Contains(line, "sluice-console") })
}

func TestReceivePutsAJobBackBeforeItTimesOut(t *testing.T) {
	m := receiveMesh(t)
	sendTexts(t, rig.Sender(t, rig.Session(t, m.Addr("A")), "brief", raw.SenderOptions{}), 2, false)
	b := browser.Open(t, page(m.Router("A"))+"console/#/addresses/brief")
	b.Click("Receive here")
	b.WaitFor("text 1. put back")
	wantNoFailure(t, m, "brief")
	wantTexts(t, m.Addr("A"), "brief", 1, 2)
}

func TestReceiveLeavesDeadLetters(t *testing.T) {
	m := receiveMesh(t)
	sendTexts(t, rig.Sender(t, rig.Session(t, m.Addr("B")), "jobs", raw.SenderOptions{}), 12, false)
	rig.Must(t, exec.Command(harness.Path(t), "receive", "jobs", "--reject", "--count", "12", "--url", "amqp://"+m.Addr("B")).Run())
	b := browser.Open(t, page(m.Router("A"))+"console/#/addresses/failed")
	b.Click("Receive here")
	waitHeld(t, b, "text 1.")
	b.Click("Put it back")
	wantTexts(t, m.Addr("A"), "failed", 1, 12)
}

// buttons is the labels of the buttons with which an address's page receives or taps.
const buttons = "[...document.querySelectorAll('.controls button')].map((e) => e.innerText).join()"

// Only a work queue keeps what a receiver leaves. Elsewhere the page must not even make the senders send.
func TestReceiveIsOfferedOnlyAtWorkQueues(t *testing.T) {
	plan := harness.Pair()
	plan.Self = "shutdownTimeoutSeconds: 1"
	plan.Entities = receiveSections
	plan.Nodes[0].Entities = "address {\n prefix: drifted\n workQueue: yes\n}\n" // the sender's router decides
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	rig.Sender(t, rig.Session(t, m.Addr("A")), "drifted", raw.SenderOptions{})
	message, err := (&messaging.Message{Body: "text 1."}).Append(nil)
	rig.Must(t, err)
	b := browser.Open(t, page(m.Router("A"))+"#/addresses/unused")
	waitValue(t, b, buttons, "Tap here")
	for _, address := range []string{"plain", "drifted"} {
		out := rig.Sender(t, rig.Dial(t, m.Addr("B"), raw.Options{Container: address + "-sender"}).MustSession(), address, raw.SenderOptions{Settled: true})
		sent := make(chan error, 1)
		go func() { sent <- out.Send(message, true) }()
		openView(b, "addresses/"+address)
		b.WaitFor(address+"-sender", "No receiver")
		waitValue(t, b, buttons, "Tap here")
		b.Click("Tap here")
		b.WaitFor("Tapping " + address + " at A, B.")
		b.Click("Stop tapping")
		if len(sent) > 0 {
			t.Fatalf("the sender of %s has got credit", address)
		}
		wantTexts(t, m.Addr("A"), address, 1, 1)
		rig.Must(t, <-sent)
		wantNoFailure(t, m, address)
	}
}

// The page makes a waiting sender send pre-settled jobs. They all survive the look, although their sender has left by its end.
func TestReceiveKeepsPresettledJobs(t *testing.T) {
	m := receiveMesh(t)
	b := browser.Open(t, page(m.Router("A")))
	for i, c := range []struct {
		sender string
		end    func()
	}{
		{"A", func() { b.Click("Put all 3 back"); b.WaitFor("text 1. put back", "text 3. put back") }},
		{"B", func() { b.Click("Overview") }},
		{"A", func() {
			execute(b, `document.dispatchEvent(new Event("visibilitychange"))`)
			waitValue(t, b, buttons, "Receive here")
		}},
		{"E", func() { b.Visit("about:blank") }},
	} {
		address := fmt.Sprint("tasks.", i)
		sender := rig.Dial(t, m.Addr(c.sender), raw.Options{})
		out := rig.Sender(t, sender.MustSession(), address, raw.SenderOptions{Settled: true})
		openView(b, "addresses/"+address)
		b.Click("Receive here")
		sendTexts(t, out, 50, true)
		rig.Must(t, sender.Close())
		waitHeld(t, b, "text 1.")
		for _, text := range []string{"text 2.", "text 3."} {
			b.Click("Next")
			waitHeld(t, b, text)
		}
		c.end()
		if !harness.Eventually(browser.Patience, func() bool {
			return !strings.Contains(strings.Join(consoleConnections(t, m.Addr("A")), ""), "-receive")
		}) {
			t.Fatal("the page still receives")
		}
		wantNoFailure(t, m, address)
		wantTexts(t, m.Addr("A"), address, 1, 50)
	}
}

func TestReceivePutsAJobBackBeforeItExpires(t *testing.T) {
	m := receiveMesh(t)
	out := rig.Sender(t, rig.Session(t, m.Addr("A")), "jobs", raw.SenderOptions{})
	b := browser.Open(t, page(m.Router("A"))+"#/addresses/jobs")
	b.Click("Receive here")
	b.WaitFor("Receivers (1)")
	message, err := (&messaging.Message{Header: &messaging.Header{TTL: 10_000, HasTTL: true}, Body: "text 1."}).Append(nil)
	rig.Must(t, err)
	rig.Must(t, out.Send(message, false))
	b.WaitFor("text 1. put back")
	wantTexts(t, m.Addr("A"), "jobs", 1, 1)
}

func TestReceivePutsAJobBackBeforeTheTTLOfItsQueue(t *testing.T) {
	m := receiveMesh(t)
	out := rig.Sender(t, rig.Session(t, m.Addr("A")), "perishable", raw.SenderOptions{})
	b := browser.Open(t, page(m.Router("A"))+"#/addresses/perishable")
	b.Click("Receive here")
	b.WaitFor("Receivers (1)")
	sendTexts(t, out, 1, false)
	b.WaitFor("text 1. put back")
	wantTexts(t, m.Addr("A"), "perishable", 1, 1)
}

// A router keeps no copy of a message above 32 MiB once it has sent that much of it.
func TestReceiveKeepsAVeryLargeMessage(t *testing.T) {
	m := receiveMesh(t)
	b := browser.Open(t, page(m.Router("A")))
	message, err := (&messaging.Message{Body: strings.Repeat("x", 34<<20)}).Append(nil)
	rig.Must(t, err)
	for _, c := range []struct {
		address, sender string
		settled         bool
	}{{"jobs.1", "A", false}, {"jobs.2", "A", true}, {"jobs.3", "B", false}, {"jobs.4", "E", true}} {
		out := rig.Sender(t, rig.Session(t, m.Addr(c.sender)), c.address, raw.SenderOptions{Settled: c.settled})
		b.Visit(page(m.Router("A")) + "console/#/addresses/" + c.address)
		b.WaitFor(c.address, "Try it")
		b.Click("Receive here")
		sent := make(chan error, 1)
		go func() { sent <- out.Send(message, c.settled) }()
		b.WaitFor("xxx [truncated]")
		waitValue(t, b, buttons, "Put it back,Accept and remove it") // the next job is behind the rest of this one
		b.Click("Put it back")
		b.WaitFor("[truncated] put back")
		b.Click("Receive here")
		b.Click("Accept and remove it")
		b.WaitFor("[truncated] removed")
		rig.Must(t, <-sent)
		if !c.settled {
			rig.Must(t, out.WaitSettled(1))
		}
		wantNoFailure(t, m, c.address)
	}
}

// At a topic or a multicast address the page is no receiver, even if nothing was known about the address before.
func TestReceiveOnlyWatchesCopies(t *testing.T) {
	m := receiveMesh(t)
	b := browser.Open(t, page(m.Router("A")))
	for _, address := range []string{"news", "prices"} {
		b.Visit(page(m.Router("A")) + "console/#/addresses/" + address)
		b.WaitFor(address, "Try it")
		b.Click("Tap here")
		b.WaitFor("This page is watching, and is not a receiver.", "Tapping "+address+" at A, B, E.")
		s := rig.Session(t, m.Addr("A"))
		in := rig.Receiver(t, s, address, raw.ReceiverOptions{Name: "in", Credit: 100})
		out := rig.Sender(t, s, address, raw.SenderOptions{})
		sendTexts(t, out, 1000, false)
		rig.Must(t, out.WaitSettled(1000))
		rig.Must(t, in.WaitMessages(1000))
		b.WaitFor("text 1.", "Receivers (1)")
		browser.Evaluate[bool](b, "document.querySelector('.test').scrollIntoView(), true")
		b.Picture("receive-" + address)
		b.Click("Stop tapping")
		b.WaitFor("Tapped " + address)
	}
}
