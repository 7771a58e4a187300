package deploy

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"sluice/router/control/config"
)

// Each setting that upgrades.md or UPGRADING.md spells out loads in the kind of deployment for which it is advised.
func TestUpgradeRemediesLoad(t *testing.T) {
	const (
		policy = "policy: {enableVhostPolicy: true}\n"
		broker = "connector: {name: broker, host: 127.0.0.1, role: route-container}\n"
		queue  = broker + "autoLink: {address: q, direction: out, connection: broker}\n"
	)
	deployments := map[string][]string{}
	for _, d := range []struct{ attributes, text string }{
		{"withoutReceiver", queue + "address: {prefix: q, waypoint: true, %s}"},
		{"withoutReceiver", queue + "address: {prefix: q, ingressPhase: 0, egressPhase: 2, %s}"},
		{"withoutReceiver", queue + "address: {prefix: q, %s}"},
		{"distribution stallTimeoutSeconds wholeBytes workQueue", "address: {prefix: q, %s}"},
		{"keepSubscriptionSeconds", "address: {prefix: q, distribution: topic, %s}"},
		{"keepSubscriptionSeconds", "address: {pattern: '#', %s}"},
		{"acceptWhen retrySeconds singleActive", "address: {prefix: q, workQueue: true, %s}"},
		{"capabilities", broker + "address: {prefix: q, waypoint: true}\nautoLink: {address: q, direction: out, connection: broker, %s}"},
		{"direction", broker + "linkRoute: {prefix: q, connection: broker, %s}"},
		{"allowUserIdProxy allowManagementChanges allowSharedSubscriptions", policy + "vhost: {hostname: v, groups: {g: {users: u, remoteHosts: '*', %s}}}"},
		{"tenant", policy + "listener: {host: localhost, multiTenant: true}\nvhost: {hostname: v, %s}"},
		{"enableVhostPolicy", "vhost: {hostname: v}\npolicy: {%s}"},
		{"timestampFormat managementFileAccess shutdownTimeoutSeconds ignoreSelectors defaultDistribution", "router: {mode: interior, id: A, %s}"},
		{"helloMaxAgeSeconds", "router: {mode: edge, id: E, %s}"},
		{"initialCredit localTransactions idleTimeoutSeconds maxFrameSize", "listener: {host: localhost, %s}"},
		{"authenticatePeer requireSsl allowInsecure", "sslProfile: {name: tls, certFile: c}\nlistener: {sslProfile: tls, saslUsersFile: users, %s}"},
		{"connectionPerClient", "connector: {name: b, host: 127.0.0.1, role: route-container, %s}\nlinkRoute: {prefix: $cbs, direction: in, connection: b}"},
		{"peerIds", policy + "router: {mode: interior, id: A}\nlistener: [{port: 1, saslUsersFile: u, requireSsl: no}, {port: 2, role: inter-router, saslUsersFile: u, requireSsl: no, %s}]"},
		{"policyVhost", policy + "vhost: {hostname: $default, groups: {$connector: {targets: $management}}}\nconnector: {host: localhost, %s}"},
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
