package migrate

import (
	"path/filepath"
	"strings"
	"testing"
)

// Combinations that public configurations of Qpid Dispatch have: of OpenStack, Eclipse Hono, EnMasse, Skupper and AMQ
// Interconnect. Each becomes one that loads, or it is said why not.
func TestCombinationsInTheField(t *testing.T) {
	t.Setenv("HOSTNAME", "pod-0")
	for _, test := range []struct{ name, file, text, want string }{
		{"metrics of OpenStack", "q.conf", `
router {
    mode: edge
    id: Router.host.localdomain
    debugDump: /var/log/qdrouterd
    saslConfigPath: /no/such/sasl2
    saslConfigName: qdrouterd
}
sslProfile {
    name: sslProfile
}
connector {
    host: interconnect.example.com
    port: 443
    role: edge
    sslProfile: sslProfile
    verifyHostname: false
}
log {
   module: DEFAULT
   enable: info+
   timestamp: true
   output: stderr
}
`, "the users of Cyrus SASL cannot log in"},
		{"a service that knows the users", "q.json", `[["router", {"id": "${HOSTNAME}", "mode": "standalone", "workerThreads": 3}],
["authServicePlugin", {"name": "Auth One", "host": "auth.example.com", "port": 5671, "sslProfile": "x"}],
["sslProfile", {"name": "x", "protocols": "TLSv1.3 TLSv1.2"}],
["listener", {"host": "0.0.0.0", "port": 5672, "authenticatePeer": true, "saslMechanisms": "PLAIN", "saslPlugin": "Auth One"}],
["policy", {"enableVhostPolicy": true, "defaultVhost": "one"}],
["vhost", {"id": "one", "groups": {"G": {"users": "Org;Unit;name", "remoteHosts": "*", "sources": "a/*, b/*"}}}]]`,
			"the certificate of the authentication service \"Auth One\" is for the host auth.example.com"},
		{"TCP over AMQP", "q.json", `[["router", {"id": "s-${HOSTNAME}", "mode": "interior", "helloMaxAgeSeconds": "3", "metadata": "{\"id\":\"x\"}"}],
["listener", {"port": 9090, "role": "normal", "http": true, "httpRootDir": "disabled", "websockets": false, "healthz": true, "metrics": true}],
["tcpListener", {"name": "x", "port": 1025, "address": "x"}]]`, "tcpListener is not supported"},
		{"federated networks", "q.conf", "router {\n mode: interior\n id: A\n}\nnetwork {\n networkId: north\n}\n", "network is not supported"},
		{"everything indented, and a queue of a broker", "q.conf", `
    router {
        mode: interior
        id: ${HOSTNAME}
    }
    connector {
        name: broker
        host: h
        port: 61616
        role: route-container
        saslMechanisms: ANONYMOUS
    }
    address {
        prefix: q
        waypoint: yes
    }
    autoLink {
        addr: q
        dir: in
        connection: broker
    }
`, ""},
		{"a slip in a name", "q.conf", "router {\n  id: A\n}\nconnector {\n  host: h\n  port: 1\n  role: route-container\n  saslMechanisms: ANONOYMOUS\n}\n",
			`q.conf:8:19: error: there is no SASL mechanism "ANONOYMOUS"; did you mean ANONYMOUS?`},
		{"a release before 1.0", "q.conf", "container {\n  worker-threads: 4\n  container-name: A\n}\nrouter {\n  router-id: A\n}\n", `q.conf:1:1: error: there is no section "container"; did you mean router?`},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, test.file)
		write(t, file, test.text)
		p, err := New(file, filepath.Join(dir, "new"))
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}
		if p.Config != nil {
			if err := p.Write(); err != nil {
				t.Errorf("%s: %v", test.name, err)
			}
		}
		said := p.Mistakes.Error() + strings.Join(p.First, "\n") + strings.Join(p.Notice, "\n")
		if fails := strings.Contains(test.want, "error:"); fails != (p.Config == nil) || !strings.Contains(said, test.want) {
			t.Errorf("%s: want %q, got\n%s", test.name, test.want, said)
		}
	}
}
