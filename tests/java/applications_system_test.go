package java

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"sluice/tests/harness"
)

// clientLibraries have the names of the guide's table.
var clientLibraries = []string{"Spring JMS", "Camel", "Quarkus", "Proton", "rhea", "go-amqp"}

var codeSpan = regexp.MustCompile("`(.*?)`")

// guideSettings returns the settings that the guide's table gives a library in a layout.
func guideSettings(t *testing.T, library string, l layout) (settings []string) {
	cases := map[string]bool{"always": true, "with a broker": l.hasBroker(), "on a link route": !l.routesMessages()}
	for line := range strings.Lines(pageSection(t, "clients.md", "Settings for restarts and outages")) {
		cells := strings.Split(line, " | ") // library, when, setting, effect
		if len(cells) != 4 || !strings.Contains(cells[0], library) {
			continue
		}
		applies, known := cases[cells[1]]
		if !known {
			t.Fatalf("clients.md has the unknown case %q", cells[1])
		}
		if applies {
			for _, span := range codeSpan.FindAllStringSubmatch(cells[2], -1) {
				settings = append(settings, span[1])
			}
		}
	}
	return settings
}

// A system is a running layout. Each library has an application at the first router, and a go-amqp partner at the
// last, so that a failure points to one library in one role.
type system struct {
	*deployment
	t        *testing.T
	layout   layout
	dir      string // with the certificates
	broker   *brokerProcess
	partners []*application
	flows    []*flow
}

const tlsProfile = `sslProfile {
    name: clients
    certFile: %[1]s/server.pem
    privateKeyFile: %[1]s/server.key
    closeOutdated: yes
}
`

// starting lets one system start at a time, because twenty starting JVMs would starve each other.
var starting sync.Mutex

func startSystem(t *testing.T, l layout) *system {
	starting.Lock()
	defer starting.Unlock()
	s := &system{t: t, layout: l, dir: t.TempDir()}
	s.run("openssl", "req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.pem")
	s.run("openssl", "genrsa -out server.key 2048")
	s.run("keytool", "-importcert -noprompt -file ca.pem -keystore ca.p12 -storepass changeit")
	s.issueCertificate()

	config := fmt.Sprintf(tlsProfile, s.dir)
	if l.hasBroker() {
		config += s.startBroker()
	}
	l.path.listener = "sslProfile: clients"
	s.deployment = l.path.connect(t, "", config)

	for _, library := range clientLibraries {
		source, target := s.addresses(library)
		app := s.launch(library, s.near, source, target)
		partner := s.launch("go-amqp", s.far, target, source)
		s.partners = append(s.partners, partner)
		s.flows = append(s.flows,
			&flow{name: library + " worker", requester: partner, worker: app},
			&flow{name: library + " requester", requester: app, worker: partner})
	}
	s.eachFlow((*flow).check) // the first event reports failures
	for _, f := range s.flows {
		go f.keepBusy(t)
	}
	return s
}

func (s *system) addresses(library string) (source, target string) {
	name := s.layout.prefix + ".app." + strings.Fields(library)[0]
	return name + ".in", name + ".out"
}

// startBroker creates the applications' queues, and returns the configuration of the broker's router.
func (s *system) startBroker() string {
	s.broker = startBrokerProcess(s.t, cheap...)
	var queues []string
	for _, library := range clientLibraries {
		source, target := s.addresses(library)
		queues = append(queues, source, target)
	}
	for _, queue := range queues {
		s.broker.fill(queue, 0, 0)
	}
	config := linkRoutes(s.t, s.broker.port, "")
	if s.layout.prefix == waypointPrefix {
		config += waypoints(s.t, queues)
	}
	return config
}

func (s *system) launch(library, router, source, target string) *application {
	_, port, _ := strings.Cut(router, ":")
	ca := filepath.Join(s.dir, "ca.pem")
	return startApplication(s.t, s.command(library), []string{
		"APP_PORT=" + port, "APP_SOURCE=" + source, "APP_TARGET=" + target,
		"SSL_CERT_FILE=" + ca, "NODE_EXTRA_CA_CERTS=" + ca,
	})
}

func (s *system) command(library string) []string {
	settings := guideSettings(s.t, library, s.layout)
	java := slices.Concat([]string{harness.Tool(s.t, "java")}, cheap, []string{
		"-Djavax.net.ssl.trustStore=" + filepath.Join(s.dir, "ca.p12"), "-Djavax.net.ssl.trustStorePassword=changeit",
	})
	var program []string
	switch library {
	case "Spring JMS":
		program = append(java, "-cp", classPath(s.t), "sluice.applications.SpringJms")
	case "Camel":
		program = append(java, "-cp", classPath(s.t), "sluice.applications.Camel")
	case "Quarkus":
		for _, setting := range settings {
			java = append(java, "-D"+setting)
		}
		return append(java, "-jar", filepath.Join(harness.Root(), ".tools/quarkus/target/quarkus-app/quarkus-run.jar"))
	case "Proton":
		program = []string{"/usr/bin/python3", "-u", "../interop/proton/application.py"} // Debian's Python has Proton
	case "rhea":
		program = []string{harness.Tool(s.t, "node"), "../interop/rhea/application.js"}
	case "go-amqp":
		program = []string{harness.Program(s.t, "tests/interop/goamqp")}
	}
	return append(program, settings...)
}

func (s *system) issueCertificate() {
	s.run("openssl", "req -x509 -key server.key -subj /CN=localhost -addext subjectAltName=DNS:localhost "+
		"-addext basicConstraints=critical,CA:FALSE -CA ca.pem -CAkey ca.key -out new.pem")
	must(s.t, os.Rename(filepath.Join(s.dir, "new.pem"), filepath.Join(s.dir, "server.pem")))
}

// run returns the output of a program, which must succeed.
func (s *system) run(program, args string) string {
	cmd := exec.Command(program, strings.Fields(args)...)
	cmd.Dir = s.dir
	output, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %v\n%s", cmd.Args, err, output)
	}
	return string(output)
}
