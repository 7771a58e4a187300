package deploy

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"sluice/router/access"
	"sluice/router/control/config"
	"sluice/router/control/policy"
)

// Each setting that upgrades.md or UPGRADING.md spells out loads in the kind of deployment for which it is advised.
func TestUpgradeRemediesLoad(t *testing.T) {
	const (
		enable = "policy: {enableVhostPolicy: true}\n"
		broker = "connector: {name: broker, host: 127.0.0.1, role: route-container}\n"
		queue  = broker + "autoLink: {address: q, direction: out, connection: broker}\n"
	)
	deployments := map[string][]string{}
	for _, d := range []struct{ attributes, text string }{
		{"withoutReceiver", queue + "address: {prefix: q, waypoint: true, %s}"},
		{"withoutReceiver", queue + "address: {prefix: q, ingressPhase: 0, egressPhase: 2, %s}"},
		{"withoutReceiver", queue + "address: {prefix: q, %s}"},
		{"waypoint", queue + "autoLink: {address: q, direction: in, connection: broker}\naddress: {prefix: q, %s}"},
		{"distribution stallTimeoutSeconds wholeBytes workQueue", "address: {prefix: q, %s}"},
		{"keepSubscriptionSeconds", "address: {prefix: q, distribution: topic, %s}"},
		{"keepSubscriptionSeconds", "address: {pattern: '#', %s}"},
		{"acceptWhen retrySeconds singleActive", "address: {prefix: q, workQueue: true, %s}"},
		{"capabilities", broker + "address: {prefix: q, waypoint: true}\nautoLink: {address: q, direction: out, connection: broker, %s}"},
		{"direction", broker + "linkRoute: {prefix: q, connection: broker, %s}"},
		{"allowUserIdProxy allowManagementChanges allowSharedSubscriptions", enable + "vhost: {hostname: v, groups: {g: {users: u, remoteHosts: '*', %s}}}"},
		{"tenant", enable + "listener: {host: localhost, multiTenant: true}\nvhost: {hostname: v, %s}"},
		{"enableVhostPolicy", "vhost: {hostname: v}\npolicy: {%s}"},
		{"timestampFormat managementFileAccess shutdownTimeoutSeconds ignoreSelectors defaultDistribution", "router: {mode: interior, id: A, %s}"},
		{"helloMaxAgeSeconds", "router: {mode: edge, id: E, %s}"},
		{"initialCredit localTransactions idleTimeoutSeconds maxFrameSize", "listener: {host: localhost, %s}"},
		{"authenticatePeer requireSsl allowInsecure", "sslProfile: {name: tls, certFile: c}\nlistener: {sslProfile: tls, saslUsersFile: users, %s}"},
		{"connectionPerClient", "connector: {name: b, host: 127.0.0.1, role: route-container, %s}\nlinkRoute: {prefix: $cbs, direction: in, connection: b}"},
		{"peerIds", enable + "router: {mode: interior, id: A}\nlistener: [{port: 1, saslUsersFile: u, requireSsl: no}, {port: 2, role: inter-router, saslUsersFile: u, requireSsl: no, %s}]"},
		{"policyVhost", enable + "vhost: {hostname: $default, groups: {$connector: {targets: $management}}}\nconnector: {host: localhost, %s}"},
		{"websockets", "listener: {http: yes, %s}"},
		{"role", "router: {mode: interior, id: A}\nlistener: {host: localhost, %s}"},
		{"protocols ciphers", "sslProfile: {name: tls, %s}"},
	} {
		for attribute := range strings.FieldsSeq(d.attributes) {
			deployments[attribute] = append(deployments[attribute], d.text)
		}
	}
	settings := regexp.MustCompile("`((\\w+): [^`]+)`").FindAllStringSubmatch(Guide("upgrades")+pages(t)["UPGRADING.md"], -1)
	if len(settings) == 0 {
		t.Fatal("the page has no settings")
	}
	for _, m := range settings {
		if deployments[m[2]] == nil {
			t.Errorf("%s needs a deployment in this test", m[0])
		}
		for _, format := range deployments[m[2]] {
			text := fmt.Sprintf(format, m[1])
			if c, problems := config.LoadText("x.yaml", text, config.Options{Elsewhere: true}); c == nil {
				t.Errorf("%v in\n%s", problems, text)
			}
		}
	}
}

// The policy that the steps from 0.9 offer takes nothing from the peers of a router that had none, except as its text says.
func TestUpgradePolicyKeepsRights(t *testing.T) {
	_, text, _ := strings.Cut(pages(t)["UPGRADING.md"], "## Upgrading from 0.9")
	_, text, _ = strings.Cut(text, "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	c, problems := config.LoadText("x.yaml", text, config.Options{Elsewhere: true})
	if c == nil {
		t.Fatal(problems)
	}
	rules, err := policy.NewRules(c.Policy, c.Vhosts)
	if err != nil {
		t.Fatal(err)
	}
	local, remote := netip.IPv6Loopback(), netip.MustParseAddr("192.0.2.1")
	for name, peer := range map[string]struct {
		caller  policy.Caller
		trusted bool
	}{
		"local tool":                  {policy.Caller{User: policy.Anonymous, Host: local, Local: true}, true},
		"edge router without a login": {policy.Caller{User: policy.Anonymous, Host: remote, EdgeListener: true}, true},
		"listed user":                 {policy.Caller{User: "gateway", Host: remote}, true},
		"other user":                  {policy.Caller{User: "alice", Host: remote}, false},
	} {
		p, _ := rules.Admit(peer.caller)
		for action, want := range map[access.Action]bool{access.Send: true, access.Receive: true, access.NameUser: peer.trusted, access.Tap: peer.trusted} {
			if refusal := p.Decide(action, "jobs").Err; (refusal == nil) != want {
				t.Errorf("%s, action %v: the refusal is %v, want allowed = %t", name, action, refusal, want)
			}
		}
	}
}
