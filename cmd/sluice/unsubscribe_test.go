package main

import (
	"strings"
	"testing"
	"testing/synctest"

	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// An edge router that may publish to a subscription, but not join it, cannot end it for the other routers.
func TestUnsubscribeAtConfinedEdge(t *testing.T) {
	commandtest.StartSignalHandling()
	c, problems := config.LoadText("a.conf", `policy {
		enableVhostPolicy: yes
	}
	vhost {
		hostname: $default
		allowUnknownUser: yes
		groups: {"$default": {"remoteHosts": "*", "sources": "*", "targets": "*", "allowDynamicSource": true, "allowAnonymousSender": true,
			"allowSharedSubscriptions": false}}
	}`, config.Options{ID: "A"})
	if c == nil {
		t.Fatal(problems)
	}
	synctest.Test(t, func(t *testing.T) {
		s := newShellSession(t, func(o *bubble.Options) { o.Vhosts = c.Vhosts })
		s.options.Vhosts = nil // only A has the policy
		s.do("mesh")
		s.do("sluice receive sensors/a --share billing --durable --drain --url amqp://b")
		if out := s.do("sluice manage unsubscribe billing --url amqp://e"); !strings.Contains(out, "exit 4") || !strings.Contains(out, "has not ended elsewhere") {
			t.Errorf("at the edge router: %s", out)
		}
		if out := s.do("sluice manage unsubscribe billing --url amqp://b"); !strings.HasPrefix(out, "ended the subscription") {
			t.Errorf("at an interior router: %s", out)
		}
		if out := s.do("sluice stat subscriptions --url amqp://e"); strings.Contains(out, "billing") {
			t.Errorf("the edge router still has it: %s", out)
		}
	})
}
