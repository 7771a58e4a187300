package console

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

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
	const drawn = "`${document.querySelectorAll('.node').length} nodes, ${document.querySelectorAll('.failing line').length} failing`"
	if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[string](b, drawn) == "3 nodes, 1 failing" }) {
		t.Errorf("the map has %s", browser.Evaluate[string](b, drawn))
	}

	t.Run("arithmetic", func(t *testing.T) {
		script, err := os.ReadFile("testdata/arithmetic.js")
		rig.Must(t, err)
		browser.Evaluate[bool](b, string(script))
		var got string
		harness.Eventually(browser.Patience, func() bool { got = browser.Evaluate[string](b, "window.result ?? ''"); return got != "" })
		if want := "deltas=0,10,0,10,0,0,5 rates=,40,40, senders=1 receivers=1 fromClients=47 toClients=20 toBrokers=5"; got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	})
}

func TestMutualTLS(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key := server.TLS.Certificates[0].PrivateKey
	template := server.Certificate()
	template.ExtKeyUsage = nil // for both ends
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
	b.Click("Certificates")
	b.WaitFor("days left\trouter\tO=Acme Co\texample.com", "trusted CA")
}
