package migrate

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func planOf(t *testing.T, name, text string) *Plan {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	write(t, file, text)
	p, err := New(file, "")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// serverProfile returns the sslProfile s, with the certificate of package httptest.
func serverProfile(t *testing.T) string {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	certFile, keyFile := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	write(t, certFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	write(t, keyFile, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	return fmt.Sprintf("sslProfile: {name: s, certFile: %q, privateKeyFile: %q}\n", certFile, keyFile)
}

func TestRequireEncryptionBlocksProbes(t *testing.T) {
	for setting, want := range map[string]bool{"yes": true, "no": false} {
		p := planOf(t, "old.yaml", serverProfile(t)+"listener: {http: yes, sslProfile: s, requireEncryption: "+setting+"}")
		if got := strings.Contains(strings.Join(p.Blockers, "\n"), "need HTTPS"); got != want || p.Config == nil {
			t.Errorf("requireEncryption: %s has the blockers %q; %v", setting, p.Blockers, p.Mistakes)
		}
	}
}

// A difference is reported for a configuration that meets it, and not once the remedy is applied.
func TestDifferences(t *testing.T) {
	const (
		policy = "policy: {enableVhostPolicy: true}\n"
		group  = policy + "vhost: {hostname: h, groups: {g: {users: u, remoteHosts: '*', %}}}\n"
		route  = "linkRoute: {prefix: $coordinator, containerId: b, direction: in}\n"
		out    = "linkRoute: {prefix: news, containerId: b, direction: out}\n"
	)
	for _, c := range []struct{ want, text, meets, avoids string }{
		{"multicastPatienceSeconds", "address: {prefix: a, distribution: multicast, %}", "", "multicastPatienceSeconds: 1"},
		{"multicastPatienceSeconds", "router: {%}", "defaultDistribution: multicast", ""},
		{"multicastPatienceSeconds", "%", "exchange: {name: e, address: e}", "router: {}"},
		{"ignoreSelectors: yes", "router: {%}", "", "ignoreSelectors: yes"},
		{"localTransactions: no", "%", "router: {}", route},
		{"link routes and waypoints", "%", route, "router: {}"},
		{"after the edge router", "router: {id: A, %}", "mode: edge", "mode: interior"},
		{"after the edge router", "router: {id: A, mode: interior}\nlistener: {role: edge}\n%", out, route},
		{"%USER", out + "listener: {%}", "", "saslMechanisms: ANONYMOUS"},
		{"%USER", "listener: {}\n%", "router: {id: A, mode: interior}", route},
		{"no-local", "%", out, route},
		{"failover: URL", "%", route, "router: {}"},
		{"maxSessions: 32768", "listener: {%}", "", "maxSessions: 32768"},
		{"raise sessionBytes", "listener: {%}", "", "sessionBytes: 32Mi"},
		{"maxFrameSize: 16384", "listener: {%}", "", "maxFrameSize: 16384"},
		{"idleTimeoutSeconds: 16", "listener: {%}", "", "idleTimeoutSeconds: 16"},
		{"withoutReceiver: pause", "address: {pattern: '#', %}", "", "withoutReceiver: pause"},
		{"withoutReceiver: pause", "router: {%}", "", "defaultDistribution: multicast"},
		{"maxLinks", "listener: {%}", "", "maxLinks: 100000"},
		{"initialHandshakeTimeoutSeconds", "listener: {%}", "", "initialHandshakeTimeoutSeconds: 60"},
		{"x-opt-qd.trace", "listener: {%}", "stripAnnotations: no", ""},
		{"websocketOrigins", "listener: {http: yes, %}", "", "websocketOrigins: '*'"},
		{"Probe /healthz", "listener: {http: yes, %}", "httpRootDir: .", ""},
		{"/metrics is served only", "listener: {http: yes, %}", "", "metrics: no"},
		{"qdr_allocator", "listener: {%}", "http: yes", ""},
		{"auto-links", "%", "autoLink: {address: a, containerId: b, direction: in}", route},
		{"several connections", "%", route, "router: {}"},
		{"mixed meshes", "router: {id: A, %}", "mode: interior", ""},
		{"ciphers: ALL", "%", "sslProfile: {name: s}", "router: {}"},
		{"verifyHostname: no", "sslProfile: {name: s}\nconnector: {sslProfile: s, %}", "", "verifyHostname: no"},
		{"allowManagementChanges", "listener: {%}", "host: 0.0.0.0", "host: 127.0.0.1"},
		{"allowManagementChanges", group + "listener: {host: 0.0.0.0}", "", "allowManagementChanges: yes"},
		{"allowDynamicSource: yes", group, "allowAnonymousSender: yes", "allowAnonymousSender: yes, allowDynamicSource: yes"},
		{"maxSenders: 0", group, "maxReceivers: 0", ""},
		{"created a dynamic address", group, "allowDynamicSource: yes", ""},
		{"connecting edge routers", "router: {id: A, mode: interior}\nlistener: {role: edge}\n%", policy, ""},
		{"a dynamic node needs", route + "%", policy, ""},
		{"oversized", group + "router: {id: A, mode: interior}", "maxMessageSize: 1000", ""},
		{"links that the router opens", "listener: {role: route-container}\n%", policy, ""},
		{"_edge/ID", "router: {id: A, mode: interior}\nlistener: {role: edge}\n%", policy, ""},
		{"managementFileAccess: any", "router: {%}", "", "managementFileAccess: any"},
		{"unknown host names", "listener: {httpRootDir: ., %}", "", "websocketOrigins: mq.example.com"},
		{"amqps failover", "sslProfile: {name: s}\nconnector: {%}", "", "sslProfile: s"},
		{"shutdownTimeoutSeconds: 0", "router: {%}", "", "shutdownTimeoutSeconds: 0"},
	} {
		for setting, want := range map[string]bool{c.meets: true, c.avoids: false} {
			text := strings.Replace(c.text, "%", setting, 1)
			p := planOf(t, "old.yaml", text)
			if got := strings.Contains(strings.Join(append(p.Notice, p.Rights...), "\n"), c.want); got != want || p.Config == nil {
				t.Errorf("%s\nreports %q: %v, want %v; %v", text, c.want, got, want, p.Mistakes)
			}
		}
	}
}

func TestSelectorsApplyDespiteIgnoreSelectors(t *testing.T) {
	notice := strings.Join(planOf(t, "old.yaml", "router: {ignoreSelectors: yes}").Notice, "\n")
	if !strings.Contains(notice, "On multicast and dynamic addresses, selectors and other filters are applied") {
		t.Error(notice)
	}
}

func TestReportsReleasedAfterDetach(t *testing.T) {
	notice := strings.Join(planOf(t, "old.yaml", "router: {}").Notice, "\n")
	if !strings.Contains(notice, "closes its link with unsettled messages, their senders hear released") {
		t.Error(notice)
	}
}

func TestRepairsFilesAsSaved(t *testing.T) {
	p := planOf(t, "old.conf", "\ufefflistener\u00a0{\r\u00a0addr:\u00a0127.0.0.1\r}\r")
	if p.Config == nil || p.Config.Listeners[0].Host != "127.0.0.1" {
		t.Errorf("%v\n%s", p.Mistakes, p.Text)
	}
	if p := planOf(t, "old.yaml", "listener:\n  authenticatePeer:\n"); p.Config != nil {
		t.Errorf("an empty value was dropped:\n%s", p.Text)
	}
}

func TestCopiesCADirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for symbolic links")
	}
	dir := filepath.Join(t.TempDir(), "ca")
	write(t, filepath.Join(dir, "root.pem"), "root")
	if err := os.Symlink("root.pem", filepath.Join(dir, "0a1b2c3d.0")); err != nil {
		t.Fatal(err)
	}
	p := &Plan{dir: "/new"}
	for _, want := range []string{"/new/ca", "/new/ca-2"} {
		to, err := p.copied(dir, map[string]string{})
		if err != nil {
			t.Fatal(err)
		}
		if last := p.Files[len(p.Files)-1]; to != want || last.Path != want+"/0a1b2c3d.0" || string(last.data) != "root" {
			t.Errorf("%s: %+v", to, p.Files)
		}
	}
}

func TestNullTargetIsADifference(t *testing.T) {
	if notice := strings.Join(planOf(t, "old.yaml", "router: {}").Notice, "\n"); !strings.Contains(notice, "A sending link with a null target is refused.") {
		t.Errorf("the differences are\n%s", notice)
	}
}
