package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// storedQueue is the address of the workloads whose messages are flushed to disk.
const storedQueue = "stored"

// quorumQueue declares that queue in RabbitMQ. A broker that loads definitions creates no user or virtual host of its own.
const (
	definitionsFile = "definitions.json"
	quorumQueue     = `{
  "vhosts": [{"name": "/"}],
  "users": [{"name": "guest", "password": "guest", "tags": ""}],
  "permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
  "queues": [{"name": "` + storedQueue + `", "vhost": "/", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum"}}]
}`
)

// A node describes one server process. Settings that it does not cover keep the server's defaults.
type node struct {
	topology    topology
	topics      bool
	workQueue   bool
	groups      bool
	stored      bool
	largeFrames bool
	declared    int
	policy      policy
	dir         string
	port        int   // for clients
	meshPort    int   // for other nodes
	joinPort    int   // the meshPort to connect to; 0 on the first node
	peers       []int // the meshPorts that a meshNode connects to
}

func (n *node) addr() string     { return loopback(n.port) }
func (n *node) certFile() string { return filepath.Join(n.dir, "cert.pem") }
func (n *node) keyFile() string  { return filepath.Join(n.dir, "key.pem") }

// routerConfig returns the node's configuration in the syntax that sluice, Qpid Dispatch and skupper-router share.
func (n *node) routerConfig() string {
	entity := func(kind string, attributes ...string) string {
		return kind + " {\n  " + strings.Join(attributes, "\n  ") + "\n}\n"
	}
	endpoint := func(kind string, port int, attributes ...string) string {
		return entity(kind, append(attributes, "host: 127.0.0.1", fmt.Sprint("port: ", port), "saslMechanisms: ANONYMOUS")...)
	}
	mode, endpoints := "standalone", endpoint("listener", n.port)
	if n.largeFrames {
		endpoints = endpoint("listener", n.port, "maxFrameSize: 65536")
	}
	switch {
	case n.topology == singleTLS:
		endpoints = entity("sslProfile", "name: bench", "certFile: "+n.certFile(), "privateKeyFile: "+n.keyFile(), "caCertFile: "+n.certFile()) +
			endpoint("listener", n.port, "sslProfile: bench", "requireSsl: yes")
	case n.topology == hubNode:
		mode, endpoints = "interior", endpoint("listener", n.meshPort, "role: edge", "idleTimeoutSeconds: 0")+endpoints
	case n.topology == meshNode:
		mode, endpoints = "interior", endpoint("listener", n.meshPort, "role: inter-router")+endpoints
		for _, port := range n.peers {
			endpoints += endpoint("connector", port, "role: inter-router")
		}
	case n.topology.hasEdge() && n.joinPort != 0:
		mode, endpoints = "edge", endpoint("connector", n.joinPort, "role: edge")+endpoints
	case n.topology.hasEdge():
		mode, endpoints = "interior", endpoint("listener", n.meshPort, "role: edge")+endpoints
	case n.topology == linkRoute && n.joinPort != 0:
		endpoints += endpoint("connector", n.joinPort, "name: broker", "role: route-container") +
			entity("linkRoute", "prefix: bench"+filepath.Base(n.dir), "direction: in", "connection: broker")
	case n.topology == linkRoute:
		endpoints = endpoint("listener", n.meshPort) + endpoints
	case n.joinPort != 0:
		mode, endpoints = "interior", endpoint("connector", n.joinPort, "role: inter-router")+endpoints
	case n.topology == twoNodes:
		mode, endpoints = "interior", endpoint("listener", n.meshPort, "role: inter-router")+endpoints
	}
	if n.workQueue {
		setting := "workQueue: yes"
		if n.groups {
			setting = "messageGroups: yes"
		}
		endpoints += entity("address", "prefix: bench"+filepath.Base(n.dir), setting)
	}
	router := []string{fmt.Sprint("id: R", n.port), "mode: " + mode, fmt.Sprint("workerThreads: ", runtime.NumCPU())}
	if n.stored {
		router = append(router, "spoolDirectory: "+n.dir)
		endpoints += entity("address", "prefix: "+storedQueue, "workQueue: yes", "acceptWhen: stored")
	}
	endpoints += n.policy.config()
	if n.topics {
		endpoints += entity("address", "prefix: topic", "distribution: topic")
	}
	var declared strings.Builder
	for i := range n.declared {
		declared.WriteString(entity("address", fmt.Sprintf("pattern: $share/s%d/topic/%[1]d", i)))
	}
	return entity("router", router...) +
		entity("log", "module: DEFAULT", "enable: warning+") +
		entity("address", "prefix: multicast", "distribution: multicast") + endpoints + declared.String()
}

func (n *node) natsConfig() string {
	config := fmt.Sprintf("listen: %q\n", n.addr())
	switch {
	case n.stored:
		config += fmt.Sprintf("jetstream {store_dir: %q, sync_interval: always}\n", n.dir)
	case n.topology == singleTLS:
		config += fmt.Sprintf("tls {cert_file: %q, key_file: %q, timeout: 20}\n", n.certFile(), n.keyFile())
	case n.topology == meshNode:
		var routes []string
		for _, port := range n.peers {
			routes = append(routes, fmt.Sprintf("%q", "nats://"+loopback(port)))
		}
		// With its default of four routes to each node, a cluster of 30 takes long to settle.
		config += fmt.Sprintf("cluster {name: bench, listen: %q, pool_size: -1, routes: [%s]}\n", loopback(n.meshPort), strings.Join(routes, ", "))
	case n.topology.hasEdge() && n.joinPort != 0:
		config += fmt.Sprintf("leafnodes {remotes: [{url: %q}]}\n", "nats://"+loopback(n.joinPort))
	case n.topology.hasEdge():
		config += fmt.Sprintf("leafnodes {listen: %q}\n", loopback(n.meshPort))
	case n.joinPort != 0:
		config += fmt.Sprintf("cluster {name: bench, listen: %q, routes: [%q]}\n", loopback(n.meshPort), "nats://"+loopback(n.joinPort))
	case n.topology == twoNodes:
		config += fmt.Sprintf("cluster {name: bench, listen: %q}\n", loopback(n.meshPort))
	}
	return config
}

func (n *node) rabbitMQConfig() string {
	const common = "log.file.level = warning\n"
	if n.topology == singleTLS {
		return common + fmt.Sprintf("listeners.tcp = none\nlisteners.ssl.1 = %s\nssl_options.certfile = %s\nssl_options.keyfile = %s",
			n.addr(), n.certFile(), n.keyFile())
	}
	if n.stored {
		return common + "listeners.tcp.1 = " + n.addr() + "\nload_definitions = " + filepath.Join(n.dir, definitionsFile)
	}
	return common + "listeners.tcp.1 = " + n.addr()
}

// writeCertificate creates a self-signed certificate and returns a client
// configuration that trusts it.
func writeCertificate(certFile, keyFile string) (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "bench"}, DNSNames: []string{"localhost"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost", CurvePreferences: []tls.CurveID{tls.X25519}}
	config.RootCAs.AppendCertsFromPEM(certPEM)
	return config, errors.Join(os.WriteFile(certFile, certPEM, 0o600), os.WriteFile(keyFile, keyPEM, 0o600))
}
