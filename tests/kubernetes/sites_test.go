package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// A caSite is the first site of a "sluice mesh", outside the cluster.
type caSite struct {
	t      *testing.T
	home   string
	router *harness.Binary
}

// try runs a command at the site, and returns its output.
func (s *caSite) try(line string) (string, error) {
	cmd := exec.Command(harness.Path(s.t), strings.Fields(line)...)
	cmd.Dir = s.home
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *caSite) run(line string) string {
	s.t.Helper()
	out, err := s.try(line)
	if err != nil {
		s.t.Fatalf("sluice %s: %v\n%s", line, err, out)
	}
	return out
}

// await repeats a command until it succeeds.
func (s *caSite) await(line string) {
	s.t.Helper()
	if !harness.Eventually(harness.Patience, func() bool { _, err := s.try(line); return err == nil }) {
		s.run(line)
	}
}

func (s *caSite) start() {
	s.router = harness.Start(s.t, "# All is in the site's file.\n", harness.Args("-c", filepath.Join(s.home, "sluice-mesh/sluice.conf")))
}

// allow publishes a policy that confines the user alice to a prefix.
func (s *caSite) allow(prefix string) {
	s.t.Helper()
	const text = `user: [{name: alice, password: wonderland}]
policy: {enableVhostPolicy: true}
vhost:
  - hostname: $default
    groups:
      apps: {users: alice, remoteHosts: "*", sources: "%[1]s*", targets: "%[1]s*"}
      tools: {users: anonymous, remoteHosts: 127.0.0.0/8, sources: "*", targets: "*", allowDynamicSource: true}
`
	must(s.t, os.WriteFile(filepath.Join(s.home, "mesh.yaml"), fmt.Appendf(nil, text, prefix), 0o600))
	s.awaitSites()
	s.run("mesh apply mesh.yaml --yes")
}

// awaitSites waits until all sites answer the CA's requests, which they do a moment after they have begun to route messages.
func (s *caSite) awaitSites() {
	harness.Eventually(harness.Patience, func() bool {
		out, err := s.try("mesh apply mesh.yaml --dry-run")
		return !strings.Contains(fmt.Sprint(out, err), "offline")
	})
}

// Pods redeem their tokens, and take the mesh's users and policy while they run. Their volumes let them restart while the
// CA's site is down.
func TestPodsJoinAsSites(t *testing.T) {
	c := newCluster(t, openListeners)
	outside := c.network + "200"
	c.objects = render(t, `
replicas: 2
shutdown: {delaySeconds: 0}
mesh:
  site: west
  join: {secretName: tokens, clients: true}
  peers: {paris: {host: `+outside+`}}
`)
	paris := &caSite{t: t, home: t.TempDir()}
	paris.run("mesh init paris --address " + outside + " --listen " + outside + ":0 --http none")
	paris.start()
	tokens := map[string]string{}
	add := func(i int) {
		name := fmt.Sprint("west-sluice-", i)
		tokens[name] = paris.run("mesh invite " + name + " --client-hosts " + c.address(fmt.Sprint(i)))
		c.secret("tokens", tokens)
		c.ready(c.router(i))
	}
	bench := func(from, to, address string) string {
		return "bench --count 10 --timeout 10s --cacert sluice-mesh/ca.pem --user alice --password wonderland" +
			" --url amqps://" + c.address(from) + " --receive-url amqps://" + c.address(to) + " --address " + address
	}
	refused := func(line, why string) {
		t.Helper()
		var out string
		var err error
		harness.Eventually(harness.Patience, func() bool { // a site that has just started refuses a login as temporary
			out, err = paris.try(line)
			return !strings.Contains(out, "temporary system error")
		})
		if err == nil || !strings.Contains(out, why) {
			t.Errorf("sluice %s is not refused with %q: %v\n%s", line, why, err, out)
		}
	}
	operators := "amqp://" + c.address("1") + ":5670"

	add(0)
	add(1)
	paris.run("bench --count 10 --timeout 30s --url " + paris.router.URL() + " --receive-url " + operators)
	refused(bench("0", "1", "orders"), "authentication")
	paris.allow("orders")
	paris.run(bench("0", "1", "orders"))
	refused(bench("0", "1", "billing"), "unauthorized-access")
	paris.allow("billing")
	paris.run(bench("0", "1", "billing"))
	paris.await("stat problems --all --url " + operators)

	paris.router.Stop()
	for _, i := range []int{1, 0} {
		c.stop(i)
		c.ready(c.router(i))
	}
	paris.await(bench("0", "1", "billing"))
	refused(bench("0", "1", "orders"), "unauthorized-access")

	paris.start()
	add(2)
	paris.awaitSites()
	paris.await(bench("2", "0", "billing"))

	// A pod that has lost its volume joins again under the same name.
	c.stop(1)
	delete(c.claims, "site-sluice-1")
	paris.run("mesh revoke west-sluice-1")
	add(1)
	paris.awaitSites() // more than five refused logins would be a lasting problem
	paris.await(bench("2", "1", "billing"))
	paris.await("stat problems --all --url " + operators)
}

func TestJoinValuesTakeEffect(t *testing.T) {
	out, err := run(t, chart, "values/sites.yaml")
	must(t, err)
	for text, want := range map[string]int{
		`storageClassName: "fast"`: 1, `storage: "100Mi"`: 1, "--via=rome.example.com": 1, "name: own": 1, "fsGroup:": 0,
		"mountPath: /etc/sluice/tokens": 1, "mountPath: /etc/sluice/secrets/proxy": 2, "managementFileAccess: none": 1,
		"discoverSites: yes": 1, "allowInsecure": 0, "cert-manager": 0,
	} {
		if got := strings.Count(out, text); got != want {
			t.Errorf("%q occurs %d times, want %d", text, got, want)
		}
	}
	pod := render(t, "mesh: {join: {secretName: s, clients: true}, peers: {paris: {host: h}}}")["StatefulSet sluice"].Spec.Template.Spec
	if pod.Security.FSGroup == 0 {
		t.Error("without fsGroup, the image's user cannot write to a new volume")
	}
}
