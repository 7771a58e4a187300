package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// askToClose connects the client till-217 to a router, and opens the dialog that closes it.
func askToClose(t *testing.T, b *browser.Page, addr string) *raw.Conn {
	c := rig.Dial(t, addr, raw.Options{Container: "till-217"})
	b.Click("Connections")
	b.Click("till-217")
	b.WaitFor("Container ID\ntill-217")
	b.Click("Close")
	b.WaitFor("Close the connection of till-217")
	return c
}

func TestCloseAfterARestartClosesNobody(t *testing.T) {
	for _, id := range []string{"A", "B"} { // the console's own router, and another one
		t.Run(id, func(t *testing.T) {
			m := harness.StartMesh(t, harness.Pair())
			m.WaitTrunks()
			b := browser.Open(t, page(m.Router("A")))
			askToClose(t, b, m.Addr(id))
			m.Router(id).Kill()
			if id == "A" {
				b.WaitFor("Not connected")
			}
			m.Start(id)
			var others []*raw.Conn
			for i := range 20 {
				others = append(others, rig.Dial(t, m.Addr(id), raw.Options{Container: fmt.Sprint("till-", i)}))
			}
			m.WaitTrunks()
			b.WaitGone("Not connected")
			b.WaitFor("This connection has closed.") // the page behind the dialog
			b.Click("Close it")
			waitNotice(t, b, "This connection has closed.")
			for i, c := range others {
				if _, err := c.Session(); err != nil {
					t.Errorf("till-%d: %v", i, err)
				}
			}
		})
	}
}

// Qpid Dispatch numbers its connections from 1 after each restart.
func TestCloseRecognizesAReusedNumber(t *testing.T) {
	port := harness.FreePort(t)
	web := harness.FreePort(t)
	addr := fmt.Sprint("127.0.0.1:", port)
	text := fmt.Sprintf("listener: [{host: 127.0.0.1, port: %d}, {host: 127.0.0.1, port: %d, http: true}]\n", port, web)
	c, problems := config.LoadText("r.yaml", text, config.Options{ID: "R"})
	if c == nil {
		t.Fatal(problems)
	}
	start := func() *router.Router {
		r, err := router.Start(router.Options{Config: c, Logs: logging.Discard(), NumberFromOne: true})
		rig.Must(t, err)
		t.Cleanup(func() { _ = r.Close() })
		return r
	}
	first := start()
	b := browser.Open(t, fmt.Sprintf("http://127.0.0.1:%d/console/", web))
	askToClose(t, b, addr)
	rig.Must(t, first.Close())
	b.WaitFor("Not connected")
	start()
	for i := range 5 {
		rig.Dial(t, addr, raw.Options{Container: fmt.Sprint("till-", i)})
	}
	b.WaitGone("Not connected")
	b.Click("Close it")
	waitNotice(t, b, "This connection has closed.")
}

func waitNotice(t *testing.T, b *browser.Page, want string) {
	t.Helper()
	const notice = "document.getElementById('state').innerText"
	if !harness.Eventually(browser.Patience, func() bool { return strings.Contains(browser.Evaluate[string](b, notice), want) }) {
		t.Fatalf("the notice is %q, want %q", browser.Evaluate[string](b, notice), want)
	}
}

func TestCloseDialog(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	b := browser.Open(t, page(r))
	c := askToClose(t, b, r.Addr())
	if focus := browser.Evaluate[string](b, "document.activeElement.innerText"); focus != "Cancel" {
		t.Errorf("the focus is on %q", focus)
	}
	b.Picture("close")
	b.Do(chromedp.KeyEvent("\r"))
	b.WaitGone("Close the connection of")
	if _, err := c.Session(); err != nil {
		t.Fatalf("Enter has closed the connection: %v", err)
	}

	b.Click("Close")
	b.WaitFor("Close the connection of till-217")
	// The dialog opens again before the browser has announced that it has closed.
	browser.Evaluate[bool](b, `document.getElementById("ask").close(),
		[...document.querySelectorAll("main button")].find((e) => e.innerText === "Close").click(), true`)
	rig.Must(t, c.Close())
	b.WaitFor("This connection has closed.")
	b.Click("Close it")
	waitNotice(t, b, "This connection has closed.")
}

func TestCloseDialogTellsNamesakesApart(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair())
	m.WaitTrunks()
	for _, id := range []string{"A", "B", "B"} {
		rig.Dial(t, m.Addr(id), raw.Options{Container: "worker"})
	}
	b := browser.Open(t, page(m.Router("A"))+"#/connections")
	b.WaitFor("Clients, brokers and routers.")
	replaceSearch(b, "worker")
	waitValue(t, b, "document.querySelectorAll('tbody tr').length", 3)
	for i := range 3 {
		row := fmt.Sprintf("document.querySelectorAll('tbody tr')[%d]", i)
		cell := func(title string) string {
			return browser.Evaluate[string](b, row+".querySelector('[data-title="+title+"]').innerText")
		}
		execute(b, row+".querySelector('button').click()")
		b.WaitFor("Close the connection of worker? It comes from " + cell("Host") + " to router " + cell("Router") + ".")
		b.Click("Cancel")
	}
}
