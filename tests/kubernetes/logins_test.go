package kubernetes

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// Values for tests that are not about logins.
const (
	openClientPort  = "listeners:\n  clients: {allowInsecure: true}\n"
	openRouterPorts = "listeners:\n  routers: {allowInsecure: true}\n  edge-routers: {allowInsecure: true}\n"
	openListeners   = openRouterPorts + "  clients: {allowInsecure: true}\n"
)

const withLogins = "users: {secretName: users}\ntls: {secretName: tls}\nmesh: {secretName: mesh}\n"

func refusal(t *testing.T, values string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "values.yaml")
	must(t, os.WriteFile(file, []byte(values), 0o600))
	out, err := run(t, chart, file)
	if err == nil {
		t.Fatalf("helm accepts %s", values)
	}
	return out
}

func TestMissingLoginIsRefused(t *testing.T) {
	const routerPorts = "listeners.edge-routers listeners.routers"
	advice := regexp.MustCompile(`set (\S+)\.allowInsecure=true`)
	for values, want := range map[string]string{
		"":                                    "listeners.clients " + routerPorts,
		"edge: {replicas: 1}":                 "listeners.clients " + routerPorts,
		"users: {secretName: u}":              routerPorts,
		"users: {secretName: u}\nreplicas: 1": routerPorts,
		openClientPort:                        routerPorts,

		"mesh: {tls: true}\ntls: {secretName: t}":                  "listeners.clients",
		"mesh: {join: {secretName: s}, peers: {paris: {host: h}}}": "listeners.clients",

		withLogins + "listeners: {own: {port: 1}}":                                    "listeners.own",
		withLogins + "listeners: {own: {port: 1, allowInsecure: false}}":              "listeners.own",
		withLogins + `listeners: {own: {port: 1, allowInsecure: "no"}}`:               "listeners.own",
		withLogins + "listeners: {own: {port: 1, authenticatePeer: null}}":            "listeners.own",
		withLogins + "listeners: {own: {port: 1, saslMechanisms: PLAIN}}":             "listeners.own",
		withLogins + "listeners: {own: {port: 1, websockets: false}}":                 "listeners.own",
		withLogins + "listeners: {own: {port: 1, host: 127.example.com}}":             "listeners.own",
		withLogins + "listeners: {health: {websockets: true}}":                        "listeners.health",
		withLogins + "listeners: {console: {host: 0.0.0.0}, operators: {host: null}}": "listeners.console listeners.operators",
		withLogins + "edge: {replicas: 1, listeners: {own: {port: 1}}}":               "edge.listeners.own",
	} {
		out := refusal(t, values)
		var got []string
		for _, match := range advice.FindAllStringSubmatch(out, -1) {
			got = append(got, match[1])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: want advice on %s, got %s", values, want, out)
		}
	}
}

func TestSecretsInClearTextAreRefused(t *testing.T) {
	advice := regexp.MustCompile(`set (\S+)\.requireSsl=false`)
	for values, want := range map[string]string{
		"users: {secretName: u}":                                                           "listeners.clients",
		"users: {secretName: u}\nmesh: {tls: true}":                                        "listeners.clients",
		"mesh: {tls: true}\nlisteners: {clients: {oauthProvider: p}}":                      "listeners.clients",
		withLogins + "listeners: {health: {saslUsersFile: /u}}":                            "listeners.health",
		withLogins + "edge: {replicas: 1, listeners: {own: {port: 1, saslUsersFile: /u}}}": "edge.listeners.own",
	} {
		out := refusal(t, values)
		if got := advice.FindAllStringSubmatch(out, -1); len(got) != 1 || got[0][1] != want {
			t.Errorf("%s: want advice on %s, got %s", values, want, out)
		}
	}
	all := render(t, "users: {secretName: u}\nmesh: {tls: true}\nlisteners: {clients: {requireSsl: false}}")
	checkPod(t, all, all["StatefulSet sluice"])
}

func TestStatedChoicesAreAccepted(t *testing.T) {
	for attributes, open := range map[string]bool{
		"allowInsecure: true":                                                true,
		`allow-insecure: "Yes"`:                                              true,
		"saslUsersFile: /users, allowInsecure: true":                         false,
		"saslUsersFile: /users, requireSsl: false":                           false,
		"saslUsersFile: /users, saslMechanisms: SCRAM-SHA-256":               false,
		"saslUsersFile: /users, sslProfile: clients, authenticatePeer: null": false,
		"saslMechanisms: [EXTERNAL], sslProfile: mesh, requireSsl: true":     false,
		"http: true, websockets: false":                                      false,
	} {
		t.Run(strings.ReplaceAll(attributes, ",", ""), func(t *testing.T) { // Helm splits the names of files at commas
			all := render(t, withLogins+"listeners: {own: {port: 1, "+attributes+"}}")
			var except []string
			if open {
				except = []string{"own"}
			}
			checkPod(t, all, all["StatefulSet sluice"], except...)
		})
	}
	for _, attributes := range []string{"authenticatePeer: false", "saslMechanisms: ANONYMOUS PLAIN, saslUsersFile: /users, requireSsl: false", `host: "::1"`} {
		text := render(t, withLogins+"listeners: {own: {port: 1, "+attributes+"}}")["ConfigMap sluice-router"].Data["router.conf"]
		_, own, found := strings.Cut(text, "name: own")
		if own, _, _ = strings.Cut(own, "}"); !found || strings.Contains(own, "authenticatePeer: yes") || strings.Contains(text, "allowInsecure") {
			t.Errorf("the chart changes the choice %s:\n%s", attributes, text)
		}
	}
}

// The dashboard needs the series by address, but the line that allows them must not turn off a login.
func TestNamesAtThePortForMonitoring(t *testing.T) {
	for values, open := range map[string]bool{
		"":                           true,
		"monitoring: {names: false}": false,
		"listeners: {health: {saslUsersFile: /u, requireSsl: false}}":                         false,
		"listeners: {health: {saslUsersFile: /u, allowInsecure: true}}":                       false,
		"listeners: {health: {saslUsersFile: /u, requireSsl: false, authenticatePeer: true}}": false,
	} {
		_, health, _ := strings.Cut(render(t, withLogins+values)["ConfigMap sluice-router"].Data["router.conf"], "name: health")
		if health, _, _ = strings.Cut(health, "}"); strings.Contains(health, "authenticatePeer: no") != open {
			t.Errorf("%s:\n%s", values, health)
		}
	}
}

func TestCertificateDoesNotLockOutProbes(t *testing.T) {
	const values = withLogins + "listeners:\n  health:\n    sslProfile: mesh\n"
	if out := refusal(t, values); !strings.Contains(out, "set listeners.health.requireSsl=false") {
		t.Error(out)
	}
	all := render(t, values+"    requireSsl: false\n")
	checkPod(t, all, all["StatefulSet sluice"])
}

// With the values of mesh.yaml, the release's routers and users get in. Routers and clients without credentials do not.
func TestRouterWithoutCredentialsCannotJoin(t *testing.T) {
	values, err := os.ReadFile(filepath.Join(chart, "../mesh.values.yaml"))
	must(t, err)
	const more = "replicas: 2\nshutdown: {delaySeconds: 0}\nedge: {replicas: 1}\n"
	c := newCluster(t, string(values)+more)
	c.secret("sluice-users", map[string]string{"users": "alice:{plain}secret\n"})
	c.secret("sluice-mesh", newAuthority(t).sign(c))
	c.secret("sluice-tls", newAuthority(t).sign(c))
	first := c.router(0)
	c.ready(c.router(1))
	c.well(2)
	edge := c.start("Deployment sluice-edge", "sluice-edge-own", c.network+"98")
	bench := []string{"bench", "--count", "10", "--timeout", "30s", "--insecure", "--url", "amqps://" + edge.Addr(), "--receive-url", "amqps://" + first.Addr()}
	if out, err := exec.Command(harness.Path(t), slices.Concat(bench, []string{"--user", "alice", "--password", "secret"})...).CombinedOutput(); err != nil {
		t.Errorf("a user cannot send: %v\n%s", err, out)
	}
	if out, err := exec.Command(harness.Path(t), bench...).CombinedOutput(); err == nil {
		t.Errorf("a client sends without a login:\n%s", out)
	}

	c.objects = render(t, openListeners+more)
	interior, foreignEdge := c.router(2), c.start("Deployment sluice-edge", "sluice-edge-foreign", c.network+"99")
	for _, p := range []*harness.Binary{interior, foreignEdge} {
		p.WaitLog("connection failed", 1)
		if m := p.Metrics(); m["sluice_mesh_routers"] != 0 || m[`sluice_edge_uplink_active{interior="sluice-0"}`] != 0 {
			t.Errorf("a router without credentials has joined:\n%s", p.Log())
		}
	}
}

// A login that the router would imply also decides whether "helm test" needs credentials.
func TestTokenListenerRequiresALogin(t *testing.T) {
	all := render(t, `
mesh: {tls: true}
tls: {secretName: tls}
listeners: {clients: {oauthProvider: idp, saslMechanisms: ANONYMOUS OAUTHBEARER}}
config: "oauthProvider {\nname: idp\nissuer: https://idp.invalid\naudiences: sluice\n}"
`)
	checkPod(t, all, all["StatefulSet sluice"])
	if all["Pod sluice-test"] != nil {
		t.Error("the release has a test that cannot log in")
	}
}
