package console

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// runScript runs a file of testdata in the page, and waits for it to set window.result.
func runScript(t *testing.T, b *browser.Page, name string) (result string) {
	t.Helper()
	script, err := os.ReadFile(filepath.Join("testdata", name))
	rig.Must(t, err)
	browser.Evaluate[bool](b, string(script))
	harness.Eventually(browser.Patience, func() bool {
		result = browser.Evaluate[string](b, "window.result ?? ''")
		return result != ""
	})
	return result
}

// openWithStoppedClock opens a page whose time is window.clock, in milliseconds.
func openWithStoppedClock(t *testing.T, url string) *browser.Page {
	t.Helper()
	b := browser.Open(t, "about:blank")
	b.Do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{
			Source: "window.clock = 0; performance.now = () => window.clock;",
		})
		return err
	}))
	b.Visit(url)
	return b
}

// The console of an edge router shows the whole mesh, with each client and router once.
func TestMeshFromAnEdge(t *testing.T) {
	plan := harness.Pair().WithEdge("E", "B")
	plan.Self = "stuckDeliverySeconds: 1"
	plan.Nodes[1].Entities = "linkRoute {\n prefix: <b>routed\n direction: in\n containerId: mq\n}\nautoLink {\n address: <b>queued\n direction: out\n containerId: mq\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	stuck(t, m, "E", "A", "orders")
	rig.Sender(t, rig.Session(t, m.Addr("E")), "orders", raw.SenderOptions{})
	b := browser.Open(t, page(m.Router("E")))
	b.WaitFor("3 routers", "Clients\n3\n")
	for _, step := range [][2]string{
		{"Addresses", "orders\tStuck\tbalanced\t2\t1\t"},
		{"Configuration", "No address rules"},
		{"Link routes", "<b>routed\tprefix\tNo broker"},
		{"Auto-links", "<b>queued\tNo broker"},
		{"Users", "\t3\t3\tA, E"},
		{"Connections", "E\tedge router"},
		{"billing-worker-3", "receives from\torders"},
		{"E", "B\tinterior router"},
		{"Mesh", "cost 1"},
	} {
		b.Click(step[0])
		b.WaitFor(step[1])
	}
	m.Router("A").Kill()
	b.WaitFor("lost since")
	const drawn = "`${document.querySelectorAll('.node').length} nodes, ${document.querySelectorAll('.line.failing').length} failing`"
	if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[string](b, drawn) == "3 nodes, 1 failing" }) {
		t.Errorf("the map has %s", browser.Evaluate[string](b, drawn))
	}

	t.Run("arithmetic", func(t *testing.T) {
		got := runScript(t, b, "arithmetic.js")
		if want := "deltas=0,10,0,10,0,0,5 rates=,40,40, senders=1 receivers=1 fromClients=47 toClients=20 toBrokers=5"; got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	})
}

// A message that passes two edge routers and a waypoint counts once. The page's clock stands still until
// all messages have arrived, so the rate does not depend on how long they took.
func TestRateThroughAWaypoint(t *testing.T) {
	_, port, _ := strings.Cut(harness.Start(t, harness.Listeners("authenticatePeer: no")).Addr(), ":") // stands in for the broker
	plan := harness.Pair().WithEdge("E", "A").WithEdge("F", "B")
	plan.Entities = "address {\n prefix: orders\n waypoint: yes\n}\n"
	const autoLink = "autoLink {\n address: orders\n connection: broker\n direction: %s\n}\n"
	plan.Nodes[1].Entities = fmt.Sprintf("connector {\n name: broker\n role: route-container\n host: 127.0.0.1\n port: %s\n}\n"+autoLink+autoLink, port, "in", "out")
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	in := rig.Receiver(t, rig.Session(t, m.Addr("F")), "orders", raw.ReceiverOptions{Credit: 100})
	out := rig.Sender(t, rig.Session(t, m.Addr("E")), "orders", raw.SenderOptions{})
	transfer := func(n int) {
		total := in.Messages() + n
		for range n {
			rig.Must(t, out.Send(raw.Numbered(nil, 100, 0), false))
		}
		rig.Must(t, in.WaitMessages(total))
	}
	transfer(1) // from before the page was opened, so not part of the rate

	b := openWithStoppedClock(t, page(m.Router("A")))
	b.WaitFor("4 routers", "Clients\n2\n")
	b.Click("Addresses")
	b.WaitFor("orders\tMeasuring")
	b.Click("Overview")
	transfer(400)
	browser.Evaluate[float64](b, "window.clock += 10_000")
	b.WaitFor("Sent\n40/s\nDelivered\n40/s\n")
	b.Click("Addresses")
	b.WaitFor("orders\tFlowing\tbroker\t1\t1\t40/s\t40/s\t")
}

func TestMutualTLS(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key := server.TLS.Certificates[0].PrivateKey
	template := server.Certificate()
	template.ExtKeyUsage = nil // for both ends
	template.NotAfter = time.Now().AddDate(0, 0, 10)
	cert, err := x509.CreateCertificate(nil, template, template, template.PublicKey, key)
	rig.Must(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	rig.Must(t, err)
	dir := t.TempDir()
	rig.Must(t, os.WriteFile(filepath.Join(dir, "cert"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600))
	rig.Must(t, os.WriteFile(filepath.Join(dir, "key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))

	plan := harness.Pair()
	plan.Entities = fmt.Sprintf("sslProfile {\n name: mesh\n caCertFile: %[1]s/cert\n certFile: %[1]s/cert\n privateKeyFile: %[1]s/key\n}\n", dir)
	plan.Between = "sslProfile: mesh\nauthenticatePeer: yes\nsaslMechanisms: EXTERNAL"
	m := harness.Prepare(t, plan)
	m.Start("A")
	b := browser.Open(t, page(harness.Start(t, strings.Replace(m.Config("B"), "connector {", "connector {\n sslProfile: mesh", 1))))
	b.Click("Connections")
	b.WaitFor("A\tinterior router\t" + m.Between("A") + "\tO=Acme Co\tyes")
	b.Click("Configuration")
	b.Click("Certificates")
	b.WaitFor("days left\trouter\tO=Acme Co\texample.com", "trusted CA")
	const marked = "document.querySelectorAll('td .pill.mild').length"
	if !harness.Eventually(harness.Patience, func() bool { return browser.Evaluate[float64](b, marked) == 4 }) {
		t.Errorf("both routers' certificates and CAs must be marked as expiring:\n%s", b.Text())
	}
}
