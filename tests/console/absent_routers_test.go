package console

import (
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// recordTexts has the page remember each of its lines that matches a pattern, however briefly it is shown. The function that it
// returns fails the test if there was one.
func recordTexts(t *testing.T, b *browser.Page, pattern string) (wantNone func()) {
	t.Helper()
	browser.Evaluate[bool](b, `window.seen = new Set(), new MutationObserver(() => {
		for (const line of document.getElementById("main").innerText.split("\n")) if (/`+pattern+`/.test(line)) seen.add(line);
	}).observe(document.getElementById("main"), { subtree: true, childList: true, characterData: true }), true`)
	return func() {
		t.Helper()
		if lines := browser.Evaluate[[]string](b, "[...seen]"); len(lines) > 0 {
			t.Errorf("the page has shown %q", lines)
		}
	}
}

func TestStoppedRoutersStayOnTheMap(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair().WithEdge("E", "A").WithEdge("F", "A"))
	m.WaitTrunks()
	b := browser.Open(t, page(m.Router("F")))
	b.WaitFor("No problems found", "4 routers")
	noAlarm := recordTexts(t, b, "does not answer|is lost")
	m.Router("B").Stop()
	m.Router("E").Stop()
	b.WaitFor("2 routers have stopped", "Router B has shut down", "Edge router E has shut down")
	noAlarm()

	b.Do(chromedp.Reload()) // the routers remember it, not the page
	b.WaitFor("2 routers have stopped", "2 routers,")
	atBothWidths(t, b, "stopped-overview")
	b.Click("Show the map")
	b.WaitFor("B\tstopped", "E\tstopped")
	notes := browser.Evaluate[string](b, `[...document.querySelectorAll(".node.mild title")].map((e) => e.textContent).sort().join()`)
	if !regexp.MustCompile(`^B: stopped .*\d\d:\d\d,E: stopped .*\d\d:\d\d$`).MatchString(notes) {
		t.Errorf("the map says %q", notes)
	}
	atBothWidths(t, b, "stopped-map")

	m.Start("E")
	b.WaitFor("E\tconnected")
	b.Click("Overview")
	b.WaitFor("1 router has stopped")
	b.Click("Forget the router")
	b.Click("Forget the router") // in the question, too
	b.WaitFor("No problems found", "3 routers")
}

func TestCutOffEdgeRouterOnTheMap(t *testing.T) {
	const failing = "[...document.querySelectorAll('.line.failing')].map((e) => JSON.parse(e.key).join('-')).join()"
	const red = "[...document.querySelectorAll('.node.severe .name')].map((e) => e.textContent).sort().join()"
	plan := harness.Pair().WithEdge("E", "B")
	plan.Self = "shutdownTimeoutSeconds: 1"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	atE, atA := browser.Open(t, page(m.Router("E"))+"#/mesh"), browser.Open(t, page(m.Router("A"))+"#/mesh")
	healthy := func() {
		t.Helper()
		for _, b := range []*browser.Page{atE, atA} {
			b.WaitFor("A\tconnected", "B\tconnected", "E\tconnected")
			waitValue(t, b, failing, "")
		}
	}
	healthy()
	m.Router("B").Stop()
	atA.WaitFor("B\tstopped", "E\tcut off")
	waitValue(t, atA, failing, "B-E")
	atBothWidths(t, atA, "cut-off-at-interior")
	atE.WaitFor("E\tno uplink")
	atE.Do(chromedp.Reload()) // the router knows it, not only the page
	atE.WaitFor("E\tno uplink", "B\tunreachable", "Data from the rest of the mesh is unavailable")
	waitValue(t, atE, failing, "B-E")
	waitValue(t, atE, red, "B,E")
	atBothWidths(t, atE, "cut-off-at-edge")
	m.Start("B")
	healthy()

	// After a restart, the edge router knows only the address of its interior router.
	m.Router("B").Kill()
	m.Router("E").Kill()
	m.Start("E")
	atE.WaitFor("E\tno uplink", "127.0.0.1:")
	waitValue(t, atE, "document.querySelectorAll('.line.failing').length", 1)
}

func TestRestartOfAnEdgeRouterLeavesNoCard(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair().WithEdge("E", "B"))
	m.WaitTrunks()
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("No problems found", "3 routers")
	noCard := recordTexts(t, b, "does not answer")
	for _, name := range []string{"first", "second", "third"} {
		m.Router("E").Stop()
		if name == "second" {
			b.WaitFor("Edge router E has shut down")
		}
		m.Start("E")
		// The address shows that the page has had an answer from the new process. Its unsettled message makes the next stop
		// take some seconds, in which the router answers no request.
		rig.Receiver(t, rig.Session(t, m.Addr("E")), name, raw.ReceiverOptions{Credit: 1, Manual: true})
		rig.Must(t, rig.Sender(t, rig.Session(t, m.Addr("E")), name, raw.SenderOptions{}).Send(raw.Numbered(nil, 100, 0), false))
		b.WaitFor(name, "No problems found")
	}
	noCard()
}

func TestFiguresNameAMissingRouter(t *testing.T) {
	for _, frozen := range []string{"B", "E", "A"} { // A has the console
		t.Run(frozen, func(t *testing.T) {
			plan := harness.Pair().WithEdge("E", "A")
			plan.Self = "shutdownTimeoutSeconds: 1"
			plan.Entities = "address {\n prefix: jobs\n workQueue: yes\n acceptWhen: queued\n}\n"
			m := harness.StartMesh(t, plan)
			m.WaitTrunks()
			submitJobs(t, m, frozen, "jobs", 20)
			b := browser.Open(t, page(m.Router("A"))+"#/addresses/jobs")
			b.WaitFor("Waiting\n20")
			neverIdle := recordTexts(t, b, "Idle|Nobody sends or")
			m.Router(frozen).Pause()
			defer m.Router(frozen).Resume()
			b.WaitFor("Data from "+frozen, "Waiting\n0+", "Unknown", "None at the routers that answer.")
			atBothWidths(t, b, "missing-"+frozen)
			neverIdle()
			if frozen == "A" {
				return
			}
			b.Click("Overview")
			b.WaitFor("Router " + frozen + " is lost")
			b.Visit(page(m.Router("A")) + "#/addresses/jobs") // a new page has never had an answer from it
			b.WaitFor("Data from "+frozen+" is unavailable", "Waiting\n0+")
			for view, text := range map[string]string{"Links": "A client has one link", "Connections": "Clients, brokers and routers"} {
				b.Click(view)
				b.WaitFor(text, "Data from "+frozen+" is unavailable")
			}
		})
	}
}

// submitJobs sends n messages from a client of a router, which stays connected.
func submitJobs(t *testing.T, m *harness.Mesh, router, address string, n uint64) {
	t.Helper()
	out := rig.Sender(t, rig.Dial(t, m.Addr(router), raw.Options{Container: "shop"}).MustSession(), address, raw.SenderOptions{})
	for i := range n {
		rig.Must(t, out.Send(raw.Numbered(nil, 100, i), false))
	}
}
