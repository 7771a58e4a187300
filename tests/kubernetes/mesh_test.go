package kubernetes

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/steady"
)

// Three routers form a mesh. An upgrade replaces one after the other, from the last to the first, and the mesh grows to five
// routers and shrinks again. Meanwhile clients send and receive: no accepted message is lost. Routers that
// were stopped are not missed.
func TestUpgradeAndScale(t *testing.T) {
	c := newCluster(t, openListeners+"shutdown:\n  delaySeconds: 1\n")
	for i := range 3 {
		c.router(i)
	}
	c.well(3)
	for _, p := range c.pods {
		c.ready(p)
	}
	test := strings.Join(c.objects["Pod sluice-test"].Spec.Containers[0].Args, " ")
	test = strings.Replace(test, "amqp://sluice", c.service(), 1)
	if out, err := exec.Command(harness.Path(t), strings.Fields(test)...).CombinedOutput(); err != nil {
		t.Errorf("helm test fails: %v\n%s", err, out)
	}
	var clients []*steady.Clients
	for i := range 5 {
		clients = append(clients, steady.Start(fmt.Sprintf("orders/%d", i), c.service, c.service))
	}
	for _, i := range []int{2, 1, 0} {
		c.stop(i)
		c.ready(c.router(i))
	}
	c.well(3)
	for _, i := range []int{3, 4} {
		c.router(i)
	}
	c.well(5)
	c.stop(4, 3)
	c.well(3)
	for _, pair := range clients {
		pair.End(t)
	}
	for name, p := range c.pods {
		for line := range strings.Lines(p.Log()) {
			if strings.Contains(line, "SERVER (warning)") || strings.Contains(line, "CONN_MGR (warning)") {
				t.Errorf("the healthy pod %v warns of a connection: %s", name, line)
			}
		}
	}
}

func TestListenerMistakeStopsTheRollout(t *testing.T) {
	const values = "shutdown: {delaySeconds: 0}\n"
	c := newCluster(t, values+openListeners)
	c.router(0)
	c.objects = render(t, values+strings.Replace(openListeners, " routers: {", " routers: {peerIds: other-*, ", 1))
	p := c.router(1)
	p.WaitLog("connection failed", 1)
	if !harness.Eventually(harness.Patience, func() bool {
		status, why := c.probe(p)
		return status == 503 && strings.Contains(why, "its own listener")
	}) {
		t.Error(c.probe(p))
	}
}

// Commands inside of a pod reach its router, also if clients need a password and TLS, and have rules.
func TestCommandsInsideOfAPod(t *testing.T) {
	c := newCluster(t, openRouterPorts+"shutdown:\n  delaySeconds: 0\nreplicas: 1\nusers:\n  secretName: users\ntls:\n  secretName: tls\n"+`
config: |
  policy {
      enableVhostPolicy: yes
  }
  vhost {
      hostname: $default
      groups: {
          alice: {
              users: alice
              remoteHosts: *
              sources: bench*
              targets: bench*
          }
      }
  }
`)
	own := newAuthority(t)
	c.secret("users", map[string]string{"users": "alice:{plain}secret\n"})
	c.secret("tls", own.sign(c, "localhost"))
	p := c.router(0)
	for _, e := range c.objects["StatefulSet sluice"].Spec.Template.Spec.Containers[0].Env {
		if e.Name != "SLUICE_URL" {
			continue
		}
		cmd := exec.Command(harness.Path(t), "stat", "problems")
		cmd.Env = []string{"SLUICE_URL=" + strings.Replace(e.Value, "127.0.0.1", c.address("0"), 1)}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	}
	send := func(args ...string) error {
		args = append([]string{"bench", "--count", "10", "--insecure", "--timeout", "5s", "--url", "amqps://" + p.Addr()}, args...)
		return exec.Command(harness.Path(t), args...).Run()
	}
	if err := send("--user", "alice", "--password", "secret"); err != nil {
		t.Errorf("a user cannot send: %v", err)
	}
	if send() == nil {
		t.Error("anybody can send")
	}
}

// With mesh.tls, routers connect only to those that have a certificate of their authority. Renewed certificates are used
// without a restart.
func TestMeshWithCertificates(t *testing.T) {
	c := newCluster(t, openClientPort+"shutdown:\n  delaySeconds: 0\nreplicas: 2\nmesh:\n  tls: true\nedge:\n  replicas: 1\n"+`
config: |
  policy {
      enableVhostPolicy: yes
  }
`)
	own, other := newAuthority(t), newAuthority(t)
	names := c.objects["Certificate sluice-mesh"].Spec.DNSNames
	c.secret("sluice-mesh", own.sign(c, names...))
	for _, host := range []string{"sluice-0.sluice-routers", "sluice-19.sluice-routers", "sluice-uplink"} {
		if err := own.last.VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
	start := time.Now()
	first := c.router(0)
	if status, _ := first.Get("/readyz"); status != 503 && time.Since(start) < 9*time.Second {
		t.Errorf("the first router is ready without the others: %d", status)
	}
	c.ready(c.router(1))
	c.well(2)
	edge := c.start("Deployment sluice-edge", "sluice-edge-x", c.network+"99")
	if !harness.Eventually(harness.Patience, func() bool { return edge.Metrics()[`sluice_edge_uplink_active{interior="sluice-0"}`] == 1 }) {
		t.Error("the edge router has no uplink")
	}
	across := func(url string) ([]byte, error) {
		return exec.Command(harness.Path(t), "bench", "--count", "10", "--timeout", "10s", "--url", url, "--receive-url", "amqp://"+c.address("1")+":5670").CombinedOutput()
	}
	if out, err := across(edge.URL()); err == nil || !strings.Contains(string(out), "disallowed by local policy") {
		t.Errorf("the edge router does not apply the rules: %v\n%s", err, out)
	}
	if out, err := across("amqp://" + c.network + "99:5670"); err != nil {
		t.Errorf("an operator at the edge router does not reach the mesh: %v\n%s", err, out)
	}

	seen := func(a *authority) bool {
		tc, err := tls.Dial("tcp", c.address("0")+":55672", &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return false
		}
		defer tc.Close()
		return tc.ConnectionState().PeerCertificates[0].SerialNumber.Cmp(a.last.SerialNumber) == 0
	}
	c.secret("sluice-mesh", own.sign(c, names...))
	if !harness.Eventually(harness.Patience, func() bool { return seen(own) }) {
		t.Error("the renewed certificate is not used")
	}

	mine := c.secrets["sluice-mesh"]
	delete(c.secrets, "sluice-mesh")
	c.secret("sluice-mesh", other.sign(c, names...))
	stranger := c.router(2)
	stranger.WaitLog("connection failed", 1)
	if n := stranger.Metrics()["sluice_mesh_routers"]; n != 0 || first.Metrics()["sluice_mesh_routers"] != 1 {
		t.Error("a router with the certificate of another authority is part of the mesh")
	}
	c.secrets["sluice-mesh"] = mine
}

// An authority signs certificates, as cert-manager does.
type authority struct {
	t    testing.TB
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
	last *x509.Certificate
}

func newAuthority(t testing.TB) *authority {
	a := &authority{t: t}
	a.key, _ = a.make(&x509.Certificate{Subject: pkix.Name{CommonName: "authority"}, IsCA: true, BasicConstraintsValid: true})
	a.cert = a.last
	return a
}

func (a *authority) make(template *x509.Certificate) (*ecdsa.PrivateKey, []byte) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(a.t, err)
	template.SerialNumber = big.NewInt(time.Now().UnixNano())
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Minute), time.Now().Add(90*24*time.Hour)
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	must(a.t, err)
	a.last, err = x509.ParseCertificate(der)
	must(a.t, err)
	return key, der
}

// sign returns the files of a Secret with a certificate for some hosts, and for the addresses that stand for them here.
func (a *authority) sign(c *cluster, hosts ...string) map[string]string {
	a.t.Helper()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "sluice-mesh"}, DNSNames: hosts}
	for _, i := range []string{"0", "1", "2"} {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(c.address(i)))
	}
	key, der := a.make(template)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	must(a.t, err)
	text := func(kind string, data []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}))
	}
	return map[string]string{"tls.crt": text("CERTIFICATE", der), "tls.key": text("PRIVATE KEY", keyDER), "ca.crt": text("CERTIFICATE", a.cert.Raw)}
}
